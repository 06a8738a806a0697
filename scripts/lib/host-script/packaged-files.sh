# Configuration files that are still as their package installed them. A step may replace such a file without --adopt, so removing the lab's version must bring
# the package's back. $S/packaged has one marker per replaced file, named after its path with "%" for "/". A marker contains the hash, mode and owner of the
# package's version, whose content is in $S/adopted.

# $1 file, $2 the path of a conffile. Whether the file has the checksum that dpkg recorded. Files of ucf do not count, because they may hold the user's answers.
is_packaged_content() {
  [ -f "$R/var/lib/dpkg/status" ] && packaged_sum=$(md5sum <"$1") && grep -qxF " $2 ${packaged_sum%% *}" "$R/var/lib/dpkg/status"
}

# Sets packaged_marker for f_path.
select_packaged_marker() { packaged_marker=$S/packaged/$(printf '%s' "$f_path" | tr / %); }

# For a file that the staged step removes. If it replaced a package's version, the step writes that instead, and stops managing the file.
stage_packaged_file() {
  [ -d "$S/packaged" ] && [ "$f_expect" != absent ] || return 0
  select_packaged_marker
  { IFS=' ' read -r packaged_hash packaged_mode packaged_owner <"$packaged_marker"; } 2>/dev/null || return 0
  # If the user has deleted the archive, the lab's version is the better choice, because the package may need its file.
  f_op=put f_from=live
  find_file_by_hash "$f_live" "$packaged_hash" || return 0
  cp "$found" "$G/new/$f_index" || refuse state "cannot stage the package's version of $f_path"
  f_from=- f_hash=$packaged_hash f_mode=$packaged_mode f_owner=$packaged_owner
}
