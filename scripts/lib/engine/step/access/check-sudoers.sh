# Prints the problems in sudo's configuration. The arguments are the step's sudoers files.
command -v visudo >/dev/null || exit 127
case $1 in
/etc/*) visudo -c ;;
# The host denies mounts, so these are copies.
*) for file; do [ ! -e "$file" ] || visudo -c -f "$file" || exit; done ;;
esac
