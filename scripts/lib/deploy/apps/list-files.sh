# $1 "any" or "newest", then pairs of a number and a path. Prints up to that many files at or below each path that are not empty, as "POSITION TIME FILE".
# POSITION is that of the pair. With "any", which is much faster, an error is printed like a file.
wanted=$1 position=0
shift

print_files() {
  if [ "$wanted" = any ]; then
    find -H "$1" -type f -size +0c 2>&1 | sed 's/^/0 /'
  else
    find -H "$1" -type f -size +0c -printf '%Ts %p\n' | sort -rn
  fi
}

while [ $# -gt 0 ]; do
  [ ! -e "$R$2" ] || print_files "$R$2" | head -n "$1" | sed "s/^/$position /"
  position=$((position + 1))
  shift 2
done
