# Arguments: paths on this node.
# Prints the position of a path, a tab, and another name of the same data: the path without links, the device or the
# ZFS dataset that is mounted there, and the other links to a device.
R=${QUORATE_ROOT-}
position=0
for path; do
  real=$(realpath -m "$R$path") || exit
  {
    printf '%s\n' "${real#"$R"}"
    if [ -b "$real" ]; then
      udevadm info --query=symlink --root "$real" | tr ' ' '\n'
    elif [ -e "$real" ]; then
      findmnt --noheadings --nofsroot --output SOURCE --target "$real"
    fi
  } 2>/dev/null </dev/null | awk -v position="$position" '{ print position "\t" $0 }'
  position=$((position + 1))
done
