# The state of HA and its watchdogs.

# Reports only the HA state. The deployer asks for it before every step that could cost the quorum.
verb_fencing() {
  ha_timeout=
  if is_ha_unused; then ha_state=none; else read_ha_state; fi
  [ -z "$ha_timeout" ] || record ha-timeout "$ha_timeout"
  record ha "$ha_state"
  if [ "$ha_state" = armed ] && can_disarm; then record disarms; fi
}

# Sets ha_quorate to whether this node has quorum, which its view depends on. Sets ha_state to what a loss of quorum means for the nodes:
#
#   none       there is no HA
#   idle       no watchdog is open
#   armed      a watchdog may reset its node
#   disarming  disarming was requested, but a watchdog may still be open
#   disarmed   all watchdogs were closed on request
#   unknown    the output was not understood
#
# The manager's status file is enough for the two states that allow nothing. Only ha-manager can say that no watchdog is open.
read_ha_state() {
  read_manager_status
  case $ha_published in
  armed | disarming) ha_state=$ha_published ha_quorate=yes ha_timeout= ;;
  *) read_ha_state_from_program ;;
  esac
}

# Sets ha_published to armed, disarming or disarmed, as the "fencing" line of ha-manager would have it. Leaves it empty without quorum, without an active
# master, for a version without that line, and for files of another form.
read_manager_status() {
  ha_published='' ha_master=no ha_written='' ha_has_quorum=no ha_disarm=
  command -v ha-manager >/dev/null 2>&1 || return 0
  ha_fields=$(timeout -k 1 $((3 * timeout_factor)) grep -hoE '"quorate": 1|"master_node":"|"timestamp":[0-9]+|"disarm":[^}]*' \
    "$R/etc/pve/.members" "$R/etc/pve/ha/manager_status" 2>/dev/null </dev/null) || return 0
  while IFS= read -r ha_line; do
    case $ha_line in
    '"quorate": 1') ha_has_quorum=yes ;;
    '"master_node":"') ha_master=yes ;;
    '"timestamp":'*) ha_written=${ha_written:+twice}${ha_line#*:} ;;
    *) ha_disarm=${ha_disarm:+twice}$ha_line ;;
    esac
  done <<LINES
$ha_fields
LINES
  [ "$ha_has_quorum:$ha_master" = yes:yes ] || return 0
  case $ha_disarm in
  '"disarm":{'*'"state":"disarming"'*) ha_published=disarming ;;
  '"disarm":{'*'"state":"disarmed"'*) ha_published=disarmed ;;
  '')
    ha_now=$(date +%s)
    is_number "$ha_written" && is_number "$ha_now" || return 0
    [ $((ha_now - ha_written)) -lt -2 ] || [ $((ha_now - ha_written)) -gt 30 ] || ! can_disarm || ha_published=armed
    ;;
  esac
}

# The output is that of PVE/API2/HA/Status.pm in pve-ha-manager 5.2.0, where "disarm mode" alone does not mean that the watchdog is closed:
# "fencing disarmed, resource mode: freeze (CRM watchdog released)", "lrm n1 (disarm mode, watchdog released, Mon Nov 23 00:00:00 2026)".
# Versions before 5.1.3 print nothing about fencing or watchdogs.
read_ha_state_from_program() {
  ha_state=none ha_quorate=no ha_fencing='' ha_timeout='' lrm_now=
  command -v ha-manager >/dev/null 2>&1 || return 0
  # Every version prints a line about quorum first. Without that line the state stays unknown.
  ha_state=unknown
  query_ha_manager || {
    ! has_never_had_ha || ha_state=none ha_timeout=
    return 0
  }
  while IFS= read -r ha_line; do
    case $ha_line in
    quorum\ *)
      [ "$ha_state" != unknown ] || ha_state=none
      [ "$ha_line" != 'quorum OK' ] || ha_quorate=yes
      ;;
    fencing\ disarmed,*) ha_fencing=disarmed ;;
    fencing\ standby\ *) ;;
    # The master's own watchdog, which stays open for minutes after those of the nodes have closed.
    fencing\ armed\ *) ha_state=armed ;;
    fencing\ *) ha_fencing=disarming ;;
    lrm\ *) if may_hold_watchdog "$ha_line"; then ha_state=armed; elif [ "$ha_state" != armed ]; then ha_state=idle; fi ;;
    esac
  done <<LINES
$ha_lines
LINES
  case $ha_fencing:$ha_state in
  :* | *:unknown) ;;
  disarmed:armed | disarming:*) ha_state=disarming ;;
  *) ha_state=disarmed ;;
  esac
}

# Sets ha_lines, or ha_timeout to a message if the command is too slow. ha-manager needs 0.9 s of processor time to start, and much longer on a busy node. An
# inspection leaves the retry to the step that needs the state.
query_ha_manager() {
  for ha_seconds in $((15 * timeout_factor)) $((30 * timeout_factor)); do
    ha_lines=$(timeout "$ha_seconds" ha-manager status 2>/dev/null </dev/null) && return 0
    [ $? -eq 124 ] && [ "$verb" != inspect ] || return 1
  done
  ha_timeout='"ha-manager status" timed out twice, the second time after '"$ha_seconds s"
  return 1
}

# Without ha-manager: /etc/pve is mounted and has no HA resource, and no manager has ever written a status.
has_never_had_ha() {
  # shellcheck disable=SC2016 # the inner shell's
  timeout -k 1 $((3 * timeout_factor)) sh -c '[ -e "$1/.version" ] && ! grep -qs "[[:alnum:]]" "$1/ha/resources.cfg" "$1/ha/manager_status"' sh "$R/etc/pve" </dev/null
}

# Saves the second that ha-manager needs to start: this node's LRM holds no lock, and there has never been anything to manage.
is_ha_unused() {
  command -v ha-manager >/dev/null 2>&1 || return 1
  timeout -k 1 $((3 * timeout_factor)) grep -qs wait_for_agent_lock "$R/etc/pve/local/lrm_status" </dev/null && has_never_had_ha
}

# $1 a line "lrm NODE (…)". Whether that node may have its watchdog open. Based on pve-ha-manager 5.2.0:
# - LRM.pm writes the time to lrm_status every few seconds. A node that is off keeps its line (API2/HA/Status.pm), with its last mode or, after 30 s, with
#   "old timestamp - dead?". An unfed watchdog resets its node after 60 to 70 s (watchdog-mux.c), so none is open after 120 s.
# - In maintenance mode the line is the same before and after the watchdog closes. But the watchdog is open only while the node holds its agent lock.
# A node without quorum cannot use either rule, because its data about the other nodes is stale.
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

# $1 node. Sets lrm_silent to the seconds since its LRM last wrote its status. Leaves it unchanged if that is unknown.
read_lrm_age() {
  lrm_status=
  # read fails because the file has no final newline.
  { IFS= read -r lrm_status <"$R/etc/pve/nodes/$1/lrm_status" || :; } 2>/dev/null
  lrm_time=${lrm_status##*\"timestamp\":}
  lrm_time=${lrm_time%%[!0-9]*}
  [ -n "$lrm_now" ] || lrm_now=$(date +%s)
  ! is_number "$lrm_time" || ! is_number "$lrm_now" || lrm_silent=$((lrm_now - lrm_time))
}

# Disarming exists since pve-ha-manager 5.1.3 (debian/changelog). A build from source has no package version.
can_disarm() {
  ! grep -qs disarm-ha "$R/usr/share/perl5/PVE/CLI/ha_manager.pm" || return 0
  # dpkg-query expands the variable.
  # shellcheck disable=SC2016
  disarm_version=$(timeout $((5 * timeout_factor)) dpkg-query -W -f '${Version}' pve-ha-manager 2>/dev/null </dev/null) && [ -n "$disarm_version" ] &&
    timeout $((5 * timeout_factor)) dpkg --compare-versions "$disarm_version" ge 5.1.3 </dev/null 2>/dev/null
}

# Sets ha_step to the step that HA is disarmed for, and ha_left to the seconds until this host re-arms it. Fails if there is no marker. See
# high-availability.sh.
read_rearm_marker() {
  ha_step='' ha_left=0
  [ -f "$S/ha" ] && IFS=' ' read -r ha_step ha_until ha_boot <"$S/ha" || return 1
  read_boot_id
  read_uptime
  [ "$ha_boot" != "$boot_id" ] || ! is_number "$ha_until" || ha_left=$((ha_until - up_seconds))
  [ "$ha_left" -gt 0 ] || ha_left=0
}
