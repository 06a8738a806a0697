# $1 the call: the verb and its arguments, then the input. If the transfer breaks off right after a quotation mark, the shell still runs the partial call. Only
# the closing line proves that the call is complete.
main() {
  [ "${1##*"$NL"}" = end ] || refuse input 'the call was truncated'
  input=${1%"$NL"end}$NL
  call=${input%%"$NL"*}
  input=${input#*"$NL"}
  input=${input%"$NL"}
  # Word splitting is intended.
  # shellcheck disable=SC2086
  set -- $call
  [ -n "$input" ] || {
    dispatch "$@" </dev/null
    return
  }
  dispatch "$@" <<INPUT
$input
INPUT
}

dispatch() {
  verb=$1
  shift
  # $$ is the same in all calls, because they are subshells of one persistent shell.
  IFS=' ' read -r own_pid _ </proc/self/stat
  if [ -z "$R" ] && [ "$AM_ROOT" = no ]; then refuse user "$(id -un) is not root and is not allowed to run \"/bin/sh -s\" with sudo"; fi
  case $verb in timer | early | guard | inside | copied | timer-ha | moving | making | installer | holding) ;; *) refuse_newer_state ;; esac
  case $verb in
  inspect | fencing | look | show | fence | lease | keys | open | stage | discard | probe | validate | arm | begin | activate | prepare | hold | confirm | settle | prune | revert | timer | early | guard | record | failed | release | packages | installing | installer | held | make | making | made | seen | relocations | guestfiles | recovery | configure | unarchive | jobs | stop | vendor | ask | task | tasked | sockets | pvefirewall | parse | repository | qnetd | enable)
    "verb_$verb" "$@"
    ;;
  note-ha | disarm-ha | arm-ha | drop-ha | forget-ha | timer-ha) verb_ha "${verb%-ha}" "$@" ;;
  cluster-*) verb_cluster "${verb#cluster-}" ;;
  moving) verb_moving "$@" ;;
  # Their output is not a reply, so it gets no end record.
  inside | copied | holding)
    "verb_$verb" "$@"
    return
    ;;
  *) refuse input "unknown command $verb" ;;
  esac
  record end
}

# A stored host.sh gets the verb as its arguments. On standard input, a call of main follows instead.
[ $# -eq 0 ] || dispatch "$@"
