# Prints the problems in the nftables ruleset, without loading it. The arguments are the step's nftables files.
command -v nft >/dev/null || exit 127

# A fragment may use the variables, tables and chains of the file that includes it. Only the syntax of whole tables can be checked without that file.
print_syntax_errors() {
  grep -qsE '^\s*(add\s+)?table\s' "${QUORATE_ROOT-}$1" || return 0
  output=$(nft -c -f "$1" 2>&1)
  case $output in *'unknown identifier'* | *'File not found'*) ;; *) printf '%s\n' "$output" | grep -A 1 "^$1:.*syntax error" ;; esac
}

# Paths outside /etc are copies, because the host denies mounts. One copy does not include another.
case $#:$1 in
1:*/etc/nftables.conf) main=$1 && shift ;;
*:/etc/*) main=/etc/nftables.conf ;;
*) main= ;;
esac
for file; do [ "$file" = "$main" ] || print_syntax_errors "$file"; done
[ -f "${QUORATE_ROOT-}$main" ] || exit 0
output=$(nft -c -f "$main" 2>&1) && exit
# After these errors the parser reports others that are not real.
printf '%s\n' "$output" | sed -E '/Error: (File not found|unknown identifier)/q'
exit 1
