# Decides which mounts are an application's data.

# Devices, sockets and the host's own settings. application-data.ts reads this line for the review.
system_paths='^/(etc|usr)?$|[.]sock(et)?$|^/(boot|dev|lib[a-z0-9]*|proc|run|s?bin|sys|tmp/[.]X11-unix|usr/(s?bin|lib[a-z0-9]*|share)|var/(run|lib/docker)|etc/(group|hostname|hosts|localtime|machine-id|os-release|passwd|resolv[.]conf|ssl/certs|timezone))(/|$)'

# Needs `host_containers`. Prints these lines, where SELECTOR is in the form of `Application.save`:
#   chosen SELECTOR PATH MOUNT_POINT CONTAINER    CONTAINER is "-" unless the volume is anonymous
#   spare PATH                                    below chosen data, but not part of it
#   unsaved REASON SELECTOR                       external, share, outside, shared or unlisted
#   unmatched SELECTOR                            an entry of `save` that selects nothing
choose_data() {
  volume_format="volume$TAB{{.Name}}$TAB{{.Mountpoint}}$TAB{{.Driver}}$TAB{{index .Labels \"com.docker.compose.project\"}}"
  for option in type o device; do volume_format="$volume_format$TAB{{index .Options \"$option\"}}"; done
  volumes=$(inspect_all volume "$volume_format" volume ls --quiet) && docker_root=$(run_docker info --format '{{.DockerRootDir}}') || return
  home=$(print_requested path)
  real_home=$(print_real_path "$home")
  { print_mount_points && locate_mounts | resolve_links; } |
    system_paths=$system_paths home=$real_home saves=$(print_requested save) listed=$(print_requested saves) awk -F '\t' -v 'OFS=\t' "$choice_rules"
}

# $1 a path, then a command that runs realpath, if any.
print_real_path() {
  real_path=$R$1
  shift
  real_path=$("$@" realpath -m -- "$real_path") || return
  [ -z "$R" ] || real_path=${real_path#"$(realpath -- "$R")"}
  printf '%s\n' "$real_path"
}

print_mount_points() {
  [ ! -r "$R/proc/self/mountinfo" ] || sed -E 's/^([^ ]+ ){4}([^ ]+) .* - ([^ ]+) .*/\3 \2/; s/\\/\\0/g' "$R/proc/self/mountinfo" | while read -r type point; do
    printf 'point\t%s\t%b\n' "$type" "$point"
  done
}

# Prints "own KIND PATH SELECTOR SERVICE TARGET CONTAINER" and "foreign KIND PATH", where KIND is bind or volume, and "unsaved" for volumes that have no folder.
locate_mounts() {
  { printf '%s\n' "$volumes" "$host_containers" && print_requested mounts | sed "s/^/declared$TAB/"; } |
    root=$R docker_root=$docker_root project=$(print_requested project) request=$NL$request$NL awk -F '\t' -v 'OFS=\t' '
      function onHost(path) { return index(path, ENVIRON["root"] "/") == 1 ? substr(path, length(ENVIRON["root"]) + 1) : path }
      function isRequested(text) { return index(ENVIRON["request"], text) }
      $1 == "volume" {
        gsub(/<no value>/, "")
        owners[$2] = $5
        if ($4 == "local" && $8 == "") places[$2] = "volume" OFS onHost($3)
        else if ($4 == "local" && $7 ~ /(^|,)r?bind(,|$)/) places[$2] = "bind" OFS onHost($8)
        else places[$2] = $6 == "tmpfs" ? "memory" : "share"
        next
      }
      $2 == "bind" { place = "bind" OFS onHost($3); selector = "path:" onHost($3) }
      $2 == "volume" { place = $3 in places ? places[$3] : "volume" OFS onHost(ENVIRON["docker_root"]) "/volumes/" $3 "/_data"; selector = "volume:" $3 }
      $2 != "bind" && $2 != "volume" || $1 == "container" || place == "memory" { next }
      $1 == "foreign" { if (place != "share") print "foreign", place; next }
      {
        isAnonymous = $2 == "volume" && length($3) == 64 && $3 !~ /[^0-9a-f]/
        isOwn = $2 == "bind" || isAnonymous || owners[$3] == ENVIRON["project"] || isRequested("mounts volume\t" $3 "\t")
        if ($2 == "volume" && isRequested("\nexternal " $3 "\n")) print "unsaved", "external", selector
        else if (place == "share") print "unsaved", "share", selector
        else if (!isOwn) print "unsaved", owners[$3] == "" ? "external" : "shared", selector
        else print "own", place, isAnonymous ? "mount:" $4 ":" $5 : selector, $4, $5, isAnonymous ? $6 : "-"
      }'
}

resolve_links() {
  foreign_places=
  while IFS=$TAB read -r role kind place rest; do
    case $role:$kind:$place/ in
    foreign:*) foreign_places=$foreign_places$R$place$NL && continue ;;
    own:volume:* | own:bind:"$home"/* | own:bind:"$real_home"/*) place=$(print_real_path "$place") ;;
    esac
    printf '%s\t%s\t%s\t%s\n' "$role" "$kind" "$place" "$rest"
  done
  [ -z "$foreign_places" ] || resolve_foreign_links | while IFS= read -r place; do printf 'foreign\t-\t%s\n' "$place"; done
}

# Another project may mount a link to our data, or a share that hangs. Only if one call does not resolve all places in time, each gets its own.
resolve_foreign_links() (
  IFS=$NL
  # shellcheck disable=SC2086
  if resolved=$(timeout -s KILL 2 realpath -m -- $foreign_places); then
    real_root=${R:+$(realpath -- "$R")}
    for place in $resolved; do printf '%s\n' "${place#"$real_root"}"; done
  else
    for place in $foreign_places; do print_real_path "${place#"$R"}" timeout -s KILL 2 || printf '%s\n' "${place#"$R"}"; done
  fi
)

# A mount above the project's folder, as a monitor or a backup program has, does not make the data shared.
# shellcheck disable=SC2016
choice_rules='
  function isWithin(path, folder) { return folder == "/" || index(path "/", folder "/") == 1 }
  function findPoint(path,   point, found) {
    found = "/"
    for (point in types) if (isWithin(path, point) && length(point) > length(found)) found = point
    return found
  }
  function findObstacle(path,   other) {
    if (findPoint(path) != "/" && types[findPoint(path)] ~ /^(nfs|cifs|smb|ceph|gluster|9p|virtiofs|afs|lustre|autofs|fuse$|fuse\.)/) return "share"
    for (other in foreign) if (other == path || isWithin(path, other) && isWithin(other, ENVIRON["home"])) return "shared"
    return ""
  }
  function isListed(path, selector, mount,   each, isFound) {
    for (each in saves)
      if (isWithin(selector, each) || isWithin("path:" path, each) || isWithin(mount, each)) isFound = matched[each] = 1
    return isFound || ENVIRON["listed"] == ""
  }
  function findParent(path,   other) {
    for (other in chosen) if (other != path && isWithin(path, other)) return other
    return ""
  }
  function isInsideChosen(path,   other) {
    for (other in chosen) if (other != path && isWithin(path, other) && findPoint(other) == findPoint(path)) return 1
    return 0
  }
  function leave(reason, selector) { if (!left[selector]++) print "unsaved", reason, selector }

  $1 == "point" { types[$3] = $2 }
  $1 == "foreign" { foreign[$3] = 1 }
  $1 == "unsaved" { leave($2, $3) }
  $1 == "own" { own[++count] = $0 }
  END {
    for (i = split(ENVIRON["saves"], list, "\n"); i > 0; i--) saves[list[i]] = 1
    for (i = 1; i <= count; i++) {
      $0 = own[i]
      reason = $2 == "bind" && !isWithin($3, ENVIRON["home"]) ? "outside" : findObstacle($3)
      if (reason == "outside" && $3 ~ ENVIRON["system_paths"]) continue
      if (reason != "") { if (!leftPaths[$3]++) leave(reason, $4) }
      else if (!isListed($3, $4, "mount:" $5 ":" $6)) unlisted[$3] = $4
      else if (!($3 in chosen)) { chosen[$3] = $4; containers[$3] = $7 }
    }
    for (path in types) if (findParent(path) != "") inner[path] = 1
    for (path in foreign) if (findParent(path) != "") inner[path] = 1
    for (path in inner) {
      print "spare", path
      if (findObstacle(path) != "") leave(findObstacle(path), "path:" path)
      else if (!(path in chosen)) { chosen[path] = "path:" path; containers[path] = "-" }
    }
    for (path in chosen) if (!isInsideChosen(path)) print "chosen", chosen[path], path, findPoint(path), containers[path]
    for (path in unlisted) if (!(path in chosen) && findParent(path) == "") leave("unlisted", unlisted[path])
    for (each in saves) if (!(each in matched)) print "unmatched", each
    print "default", findPoint("/var/lib/quorate-copies")
  }'
