# Prints each record of an application's copy or failed attempt, after a line with its application, its ID and its state. Changes nothing.
for copy_state in "${QUORATE_ROOT-}"/var/lib/quorate-copies/*/*/is-*; do
  copy_folder=${copy_state%/*}
  [ -f "$copy_folder/record" ] || continue
  copy_app=${copy_folder%/*}
  printf 'copy\t%s\t%s\t%s\n' "${copy_app##*/}" "${copy_folder##*/}" "${copy_state##*/is-}"
  while IFS= read -r copy_line; do printf '%s\n' "$copy_line"; done <"$copy_folder/record"
done
