# The state of HA and its watchdogs.

# Only how HA is: that is asked before every step that could cost the quorum.
verb_fencing() {
  if is_ha_unused; then ha_is=none; else read_ha_state; fi
  record ha "$ha_is"
  if [ "$ha_is" = armed ] && can_disarm; then record disarms; fi
}

# Sets ha_is: what a lost quorum means for the nodes of this cluster. none: there is no HA; idle: no watchdog is open; armed: one may reset its
# node; disarming: somebody wants it disarmed, and one may still be open; disarmed: all were closed for that. unknown where the answer is not
# understood. Sets ha_quorate: whether this node's view counts.
# The words are those of PVE/API2/HA/Status.pm in pve-ha-manager 5.2.0, where "disarm mode" alone does not mean that the watchdog is closed:
# "fencing disarmed, resource mode: freeze (CRM watchdog released)", "lrm n1 (disarm mode, watchdog released, Mon Nov 23 00:00:00 2026)".
# Before 5.1.3 there is no line about fencing, and none about a watchdog.
read_ha_state() {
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
  [ "$ha_quorate" != yes ] || read_lrm_age "$lrm_node"
  [ "$lrm_silent" -le 120 ] || return 1
  [ "$lrm_silent" -le 30 ] || return 0
  case $1 in
  *\(disarm\ mode,\ watchdog\ released,*) return 1 ;;
  *\(maintenance\ mode,*) [ "$ha_quorate" != yes ] || [ -d "$R/etc/pve/priv/lock/ha_agent_${lrm_node}_lock" ] ;;
  esac
}

# Sets lrm_silent: for how many seconds the LRM of this node has written nothing; 0 where that is not known.
read_lrm_age() {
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

# Sets ha_step, the step that HA is disarmed for, and ha_left, the seconds until this host arms it again by itself. Fails where there is no note.
read_rearm_marker() {
  ha_step='' ha_left=0
  [ -f "$S/ha" ] && IFS=' ' read -r ha_step ha_until ha_boot <"$S/ha" || return 1
  read_boot_id
  read_uptime
  [ "$ha_boot" != "$boot_word" ] || ! is_number "$ha_until" || ha_left=$((ha_until - up_seconds))
  [ "$ha_left" -gt 0 ] || ha_left=0
}
