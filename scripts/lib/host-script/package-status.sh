# What an installation has left on this host. packages.sh lists the files.

packages=$S/packages

# $1 name. As for a dependency, a package that provides the name is enough.
has_package() {
  # dpkg-query expands the variables.
  # shellcheck disable=SC2016
  [ -n "$installed_packages" ] || installed_packages=$(dpkg-query -W -f '${db:Status-Status} ${Package}, ${Provides},\n' </dev/null | grep -e '^installed ' -e '^triggers-')
  case $installed_packages in *" $1,"* | *" $1 ("*) ;; *) return 1 ;; esac
}
installed_packages=

# Reports units that came with a package and that no step has enabled yet.
show_held_units() {
  [ ! -f "$packages/held" ] || while IFS= read -r held_unit; do record held "$held_unit"; done <"$packages/held"
}
