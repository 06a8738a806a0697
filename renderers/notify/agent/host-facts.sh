# Prints what a node or guest knows about its rollbacks and certificates, one fact on each line. Guests may lack Python.
# $1 … the ACME certificates that this host orders.
state=${QUORATE_ROOT-}/var/lib/quorate

# A generation's name starts with the number of its run, so a later run that finished a step supersedes a rollback.
finished=0
for marker in "$state"/generations/*/done; do
  [ -e "$marker" ] || continue
  name=${marker#"$state"/generations/}
  finished=${name%%-*}
done
for folder in "$state"/generations/*; do
  name=${folder##*/}
  caller=$(sed -n 's/^reverting by //p' "$folder/journal" 2>/dev/null | head -n 1)
  case $caller in timer | guard) ;; *) continue ;; esac
  [ "${name%%-*}" -ge "$finished" ] || continue
  if [ -e "$folder/reverted" ]; then result=finished; else result=unfinished; fi
  echo "rollback $name $caller $result"
done

for name; do
  folder=$state/acme/$name
  [ ! -s "$folder/error" ] || printf 'order %s %s\n' "$name" "$(head -c 1000 "$folder/error" | tr '\n' ' ')"
  [ ! -s "$folder/fullchain.pem" ] || printf 'certificate %s %s\n' "$name" "$(sed -n '/^-----END/q; /^-----/!p' "$folder/fullchain.pem" | tr -d '\n')"
done
echo end
