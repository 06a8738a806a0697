# What this host says of itself.

# Input: path P | need P [PACKAGE] | serial P PREFIX | key ID | guest VMID.
verb_inspect() {
  record root "${R:-/}"
  record user "$own_uid"
  boot_id
  uptime_seconds
  record clock "$up_seconds" "$boot_word"
  read_fence
  record fence "$fence_number"
  read_lease
  [ "$lease_left" -eq 0 ] || record lease "$lease_left" "$lease_owner" "$lease_run"
  find_known manifest.json
  [ ! -f "$known_at" ] || record manifest "$(base64 -w0 <"$known_at")"
  find_known deployed
  [ ! -f "$known_at" ] || show_deployed <"$known_at"
  [ ! -f "$S/failed" ] || record failed "$(base64 -w0 <"$S/failed")"
  list_generations
  for each in $generations; do
    state_of "$each"
    timer_of "$each"
    record generation "$each" "$state" "$deadline_left"
    [ "$state" != reverting ] || show_trouble "$each"
    case $state in armed | prepared | reverting | confirmed) note_brought "$each" ;; esac
  done
  free_space
  record free "$free_kib"
  if [ -r "$R/etc/debian_version" ] && IFS= read -r debian_version <"$R/etc/debian_version"; then record debian "${debian_version:--}"; fi
  [ ! -e "$R/etc/network/interfaces.new" ] || record interfaces-new
  # As sd_booted(3) tells it.
  [ -d "$R/run/systemd/system" ] || record no-systemd
  verb_fencing
  if read_ha_note; then record rearm "$ha_step" "$ha_left"; fi
  show_held
  show_cluster
  show_firewall_switch
  show_files all
  show_all_waiting
  show_troubles
  [ ! -d "$R/etc/pve/quorate/guests" ] || show_noted
  questions
}

# Whether Proxmox VE's own firewall may be enabled. Its rules are requested only then. A file that cannot be read may enable it.
show_firewall_switch() {
  [ -e "$R/etc/pve/firewall/cluster.fw" ] || return 0
  grep -qiE '^[[:space:]]*enable:[[:space:]]*0*1' "$R/etc/pve/firewall/cluster.fw" 2>/dev/null
  [ $? -eq 1 ] || record pve-firewall
}

# A few words of JSON, to which ends of lines mean nothing: they need no base64.
show_deployed() {
  deployed_text=
  while IFS= read -r line || [ -n "$line" ]; do deployed_text="$deployed_text $line"; done
  record deployed "${deployed_text:--}"
}

# Only how HA is: that is asked before every step that could cost the quorum.
verb_fencing() {
  if is_ha_unused; then ha_is=none; else ha_state; fi
  record ha "$ha_is"
  if [ "$ha_is" = armed ] && can_disarm; then record disarms; fi
}

# What the files are that the input asks for, and whether those that we wrote are as they were written: all of them, or ($1 asked) the ones asked for.
# A host may have hundreds, so none is looked for line by line.
show_files() {
  asked=$NL order='' written=$NL
  IFS=$NL
  for line in $input; do
    case $line in path"$TAB"*) asked=$asked${line#path"$TAB"}$NL ;; esac
  done
  read_table
  for line in $table; do
    path=${line%%"$TAB"*}
    if [ "$1" = all ] || is_line "$path" "$asked"; then order=$order$line$NL written=$written$path$NL; fi
  done
  for path in $asked; do is_line "$path" "$written" || order=$order$path$NL; done
  view_ordered || refuse state "the definitions of guests cannot be looked through (is /run full?)"
  gather
  for line in $order; do
    IFS=$TAB
    # shellcheck disable=SC2086
    set -- $line
    unset IFS
    path=$1
    see "$path"
    ! is_line "$path" "$asked" || show_path
    [ $# -eq 1 ] || show_managed "$@"
  done
  unset IFS
}

# $1 generation that is not over: adds to `brought`, by path, what it puts in place. That is nobody's edit.
note_brought() {
  choose "$1"
  read_plan
  for line in $plan; do
    file_line "$line" || continue
    case $f_op in
    put) brought=$brought$f_path$TAB$f_hash$NL ;;
    remove) brought=$brought$f_path${TAB}absent$NL ;;
    esac
  done
}
brought=$NL

# $1 line, $2 lines, with a line end before the first one and behind each.
is_line() {
  case $2 in *"$NL$1$NL"*) ;; *) return 1 ;; esac
}

# $1 path: sets place_at to where what it says can be read.
place() {
  place_at=$R$1
  is_guest "$1" || return 0
  [ -f "$T/guests/${1##*/}" ] || ! find_guest "$1" || view_guests "$1"
  place_at=$T/guests/${1##*/}
}

# What `see` is going to be asked, in `order`. Two programs work it out, instead of two per file.
gather() {
  set --
  for line in $order; do
    place "${line%%"$TAB"*}"
    path=$place_at
    [ -L "$path" ] || [ ! -f "$path" ] || set -- "$@" "$path"
  done
  sums='' accesses=''
  [ $# -eq 0 ] || { sums=$(sha256sum -- "$@") && accesses=$(stat -c '%n %a %U:%G' -- "$@"); }
}

# $1 path: sets seen_content, as content_of tells it, and seen_access, as access_of tells it, empty where there is no regular file. What was
# gathered counts where it is about this very path; else the file is looked at by itself.
see() {
  seen_access=
  place "$1"
  if [ -L "$place_at" ] || { [ -e "$place_at" ] && [ ! -f "$place_at" ]; }; then
    seen_content=other
  elif [ ! -e "$place_at" ]; then
    seen_content=absent
  elif seen_content=${sums%% *} && [ "${sums%%"$NL"*}" = "$seen_content  $place_at" ] && known_access "$place_at"; then
    sums=${sums#*"$NL"}
    seen_access=$access
  else
    content_of "$place_at"
    seen_content=$content
    ! access_of "$place_at" || seen_access=$access
  fi
}

# Input: path P. The same about these files only, for the moment before they are staged.
verb_look() {
  record root "${R:-/}"
  show_files asked
  questions
}

# Input: path P | access P. Of every file what it holds now, and what we wrote there last, where a generation still has it. Neither where it is too
# long for a person. Of one that holds secrets its access is enough: its bytes stay here.
verb_show() {
  scratch
  shown=
  IFS=$NL
  for line in $input; do
    path=$R${line#*"$TAB"}
    [ -L "$path" ] || [ ! -f "$path" ] || shown=${shown}live$TAB$line$TAB$path$NL
  done
  unset IFS
  find_written
  shown_files='' IFS=$NL
  for line in $shown; do shown_files=$shown_files${line##*"$TAB"}$NL; done
  # shellcheck disable=SC2086
  set -- $shown_files
  [ $# -gt 0 ] || return 0
  shown_facts=$(stat -c '%a %U:%G %s' -- "$@" 2>"$T/err") || refuse state "what is in place cannot be read: $(excerpt "$T/err")"
  for line in $shown; do
    IFS=' ' read -r shown_mode shown_owner shown_size
    [ "$shown_size" -gt 65536 ] || with_fields "$line" show_bytes
  done <<FACTS
$shown_facts
FACTS
  unset IFS
}

# $1 live or written, $2 path or access, $3 path, $4 file. Of what was written, mode and owner are those of the copy, and say nothing.
show_bytes() {
  access_in_full "$shown_mode" "$shown_owner"
  shown_text=
  [ "$2" != path ] || shown_text=$(base64 -w0 <"$4")
  record "$1" "$3" "${access% *}" "${access#* }" "${shown_text:--}"
}

# Adds to `shown` where the bytes are still kept that the files were last written with: by a generation, or since the first day where they were taken over as they
# were. Every list is read once, however many files are asked for.
find_written() {
  find_known files
  set -- part=asked -
  [ ! -f "$known_at" ] || set -- "$@" part=known "$known_at"
  list_generations
  for each in $generations; do
    [ ! -f "$S/generations/$each/plan" ] || set -- "$@" part=plan "at=$S/generations/$each/new" "$S/generations/$each/plan"
  done
  [ ! -f "$S/adopted/list" ] || set -- "$@" part=adopted "at=$S/adopted" "$S/adopted/list"
  # shellcheck disable=SC2016 # awk's own variables
  written=$(printf '%s\n' "$input" | awk -F "$TAB" -v "sums=$T/written" '
    function found(path, file) { print sum[path] "  " file >sums; print "written\tpath\t" path "\t" file }
    part == "asked" && $1 == "path" { asked[$2] }
    part == "known" && $1 in asked { sum[$1] = $6 }
    part == "plan" && $1 == "file" && $3 == "put" && $4 in sum && $8 == sum[$4] { found($4, at "/" $2) }
    part == "adopted" && $2 in sum { found($2, at "/" $1) }
  ' "$@")
  [ -n "$written" ] || return 0
  odd=$(sha256sum --check --quiet "$T/written" 2>/dev/null) || [ -n "$odd" ] || return 0
  IFS=$NL
  for line in $written; do
    case $NL$odd in *"$NL${line##*"$TAB"}: FAILED"*) ;; *) shown=$shown$line$NL ;; esac
  done
}

# $1 path of a file that others write too: its bytes.
show_text() {
  text_bytes=
  place "$1"
  [ -L "$place_at" ] || [ ! -f "$place_at" ] || text_bytes=$(base64 -w0 <"$place_at") || refuse state "$1 cannot be read"
  record text "$1" "${text_bytes:--}"
}

# What the input asks for besides files.
questions() {
  [ ! -e "$packages/begun" ] || record half-installed
  IFS=$NL
  for line in $input; do
    case $line in path"$TAB"*) ;; *) with_fields "$line" question ;; esac
  done
  unset IFS
}

question() {
  case $1 in
  need)
    [ -e "$R$2" ] || {
      record missing "$2"
      # From the lists that are here: an installation reads them anew.
      [ $# -eq 2 ] || apt-cache show "$3" >/dev/null 2>&1 </dev/null || record unavailable "$3"
    }
    ;;
  serial)
    serial_in "$R$2" "$3"
    record serial "$2" "$serial_found"
    ;;
  key)
    choose_key "$2"
    show_key
    ;;
  text) show_text "$2" ;;
  guest) show_guest "$2" ;;
  repository) show_repository "$2" ;;
  *) refuse input 'the questions are path, text, need, serial, key and guest' ;;
  esac
}

# $1 path, $2 mode, $3 owner, $4 store, $5 render hash, $6 what it was written as, of the file that was seen last. pmxcfs decides mode and owner by itself.
show_managed() {
  if [ "$seen_content" = absent ]; then
    intact=missing
  elif [ "$seen_content" != "$6" ]; then
    intact=edited
  elif [ "$4" != pmxcfs ] && [ "$seen_access" != "$2 $3" ]; then
    intact=mode
  else
    intact=yes
  fi
  if [ "$intact" != yes ] && is_line "$1$TAB$seen_content" "$brought"; then intact=pending; fi
  record managed "$1" "$2" "$3" "$4" "$5" "$intact"
}

show_path() {
  case $seen_content in
  absent | other) record path "$path" "$seen_content" ;;
  *) record path "$path" "$seen_content" "${seen_access% *}" "${seen_access#* }" ;;
  esac
}

# Sets free_kib: the KiB that are free where the state is kept.
free_space() {
  free_at=$S
  while [ ! -d "$free_at" ]; do free_at=${free_at%/*}; done
  free_lines=$(df -Pk "${free_at:-/}")
  IFS=' ' read -r _ _ _ free_kib _ <<LINE
${free_lines##*"$NL"}
LINE
}

# Sets ha_is: what a lost quorum means for the nodes of this cluster. none: there is no HA; idle: no watchdog is open; armed: one may reset its
# node; disarming: somebody wants it disarmed, and one may still be open; disarmed: all were closed for that. unknown where the answer is not
# understood. Sets ha_quorate: whether this node's view counts.
# The words are those of PVE/API2/HA/Status.pm in pve-ha-manager 5.2.0, where "disarm mode" alone does not mean that the watchdog is closed:
# "fencing disarmed, resource mode: freeze (CRM watchdog released)", "lrm n1 (disarm mode, watchdog released, Mon Nov 23 00:00:00 2026)".
# Before 5.1.3 there is no line about fencing, and none about a watchdog.
ha_state() {
  ha_is=none ha_quorate=no ha_fencing='' lrm_now=
  command -v ha-manager >/dev/null 2>&1 || return 0
  # An answer of another form says nothing: its first line is about quorum in every version.
  ha_is=unknown
  # It needs 0.9 s of processor time to start, and much longer on a busy node.
  ha_lines=$(timeout 15 ha-manager status 2>/dev/null </dev/null) || {
    ! has_never_had_ha || ha_is=none
    return 0
  }
  while IFS= read -r ha_line; do
    case $ha_line in
    quorum\ *)
      [ "$ha_is" != unknown ] || ha_is=none
      [ "$ha_line" != 'quorum OK' ] || ha_quorate=yes
      ;;
    fencing\ disarmed,*) ha_fencing=disarmed ;;
    fencing\ standby\ *) ;;
    # The master's own watchdog: it outlives those of the nodes by minutes.
    fencing\ armed\ *) ha_is=armed ;;
    fencing\ *) ha_fencing=disarming ;;
    lrm\ *) if may_hold_watchdog "$ha_line"; then ha_is=armed; elif [ "$ha_is" != armed ]; then ha_is=idle; fi ;;
    esac
  done <<LINES
$ha_lines
LINES
  case $ha_fencing:$ha_is in
  :* | *:unknown) ;;
  disarmed:armed | disarming:*) ha_is=disarming ;;
  *) ha_is=disarmed ;;
  esac
}

# Without ha-manager: /etc/pve is mounted and has no HA resource, and no manager has ever written a status.
has_never_had_ha() {
  # shellcheck disable=SC2016 # the inner shell's
  timeout -k 1 3 sh -c '[ -e "$1/.version" ] && ! grep -qs "[[:alnum:]]" "$1/ha/resources.cfg" "$1/ha/manager_status"' sh "$R/etc/pve" </dev/null
}

# Saves the second that ha-manager needs to start: this node's LRM holds no lock, and there has never been anything to manage.
is_ha_unused() {
  command -v ha-manager >/dev/null 2>&1 || return 1
  timeout -k 1 3 grep -qs wait_for_agent_lock "$R/etc/pve/local/lrm_status" </dev/null && has_never_had_ha
}

# Whether the node of "lrm NODE (…)" may have its watchdog open. Read in pve-ha-manager 5.2.0:
# - LRM.pm writes the time into lrm_status every few seconds. A node that is off keeps its line (API2/HA/Status.pm), with "old timestamp - dead?" after
#   30 s, or with the mode that it was in. A watchdog that nobody feeds resets its node after 60 to 70 s (watchdog-mux.c): after 120 s none is open.
# - In maintenance the words are the same before and after the watchdog is closed. But it is open only while the node has its lock.
# A node without quorum sees neither: what it has of the others is old.
may_hold_watchdog() {
  case $1 in *\(idle,* | *\(wait_for_agent_lock,*) return 1 ;; esac
  lrm_node=${1#lrm } lrm_silent=0
  lrm_node=${lrm_node%% *}
  [ "$ha_quorate" != yes ] || lrm_silence "$lrm_node"
  [ "$lrm_silent" -le 120 ] || return 1
  [ "$lrm_silent" -le 30 ] || return 0
  case $1 in
  *\(disarm\ mode,\ watchdog\ released,*) return 1 ;;
  *\(maintenance\ mode,*) [ "$ha_quorate" != yes ] || [ -d "$R/etc/pve/priv/lock/ha_agent_${lrm_node}_lock" ] ;;
  esac
}

# Sets lrm_silent: for how many seconds the LRM of this node has written nothing; 0 where that is not known.
lrm_silence() {
  lrm_status=
  # It has no end of line.
  { IFS= read -r lrm_status <"$R/etc/pve/nodes/$1/lrm_status" || :; } 2>/dev/null
  lrm_time=${lrm_status##*\"timestamp\":}
  lrm_time=${lrm_time%%[!0-9]*}
  [ -n "$lrm_now" ] || lrm_now=$(date +%s)
  ! is_number "$lrm_time" || ! is_number "$lrm_now" || lrm_silent=$((lrm_now - lrm_time))
}

# Whether HA of this version can be disarmed: debian/changelog of pve-ha-manager, 5.1.3.
can_disarm() {
  # It is dpkg-query that fills it in.
  # shellcheck disable=SC2016
  disarm_version=$(timeout 5 dpkg-query -W -f '${Version}' pve-ha-manager 2>/dev/null </dev/null) && [ -n "$disarm_version" ] &&
    timeout 5 dpkg --compare-versions "$disarm_version" ge 5.1.3 </dev/null 2>/dev/null
}
