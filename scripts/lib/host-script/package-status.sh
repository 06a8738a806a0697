# What an installation has left on this host. packages.sh lists the files.

packages=$S/packages

# Reports units that came with a package and that no step has enabled yet.
show_held_units() {
  [ ! -f "$packages/held" ] || while IFS= read -r held_unit; do record held "$held_unit"; done <"$packages/held"
}
