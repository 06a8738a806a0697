# The state of the folders that the lab describes. The "base" of such a folder is the part of its path in which symbolic links are followed, or "/". Below the
# base, a container may have planted a link.

# $1 folder, $2 its base. Sets folder_state to folder, absent, orphan (its parent is missing too) or blocked (by something that is not a folder), and
# folder_link to the first link below the base, or to "-".
read_folder_state() {
  folder_link=- folder_at=$1
  while [ -n "$folder_at" ] && [ "$folder_at" != "$2" ]; do
    [ ! -L "$R$folder_at" ] || folder_link=$folder_at
    folder_at=${folder_at%/*}
  done

  folder_at=$1
  until [ -e "$R$folder_at" ] || [ -L "$R$folder_at" ] || [ -z "$folder_at" ]; do folder_at=${folder_at%/*}; done
  if [ ! -d "$R$folder_at/" ]; then
    folder_state=blocked
  elif [ "$folder_at" = "$1" ]; then
    folder_state=folder
  elif [ "$folder_at" = "${1%/*}" ]; then
    folder_state=absent
  else
    folder_state=orphan
  fi
}

# $1 folder, $2 its base.
show_folder() {
  read_folder_state "$1" "$2"
  record managed-folder "$1" "$folder_state" "$folder_link"
}
