# Generations: what one step brings to this host, and all that it takes to bring back what was there.

# Sets `generations` to their names, in order.
list_generations() {
  generations=
  set +f
  for each in "$S"/generations/*; do
    [ ! -d "$each" ] || generations="$generations ${each##*/}"
  done
  set -f
}

# $1 generation: sets `state`. Two markers can only be there where a restored backup was laid over the folder; then the more careful one counts.
# It may be turned while it is looked for, from what comes later here to what came before: so those are looked for once more.
state_of() {
  for state in reverting armed prepared confirmed staged reverted 'done' reverting armed; do
    [ ! -e "$S/generations/$1/$state" ] || return 0
  done
  state=open
}

# $1 generation: sets deadline_left, the seconds until its own timer must have fired; 0 where there is none any more (another boot: the
# guard has taken its place).
timer_of() {
  deadline_left=0
  if [ -f "$S/generations/$1/deadline" ]; then
    IFS=' ' read -r deadline_until deadline_boot _ <"$S/generations/$1/deadline"
    boot_id
    uptime_seconds
    [ "$deadline_boot" != "$boot_word" ] || ! is_number "$deadline_until" || deadline_left=$((deadline_until - up_seconds))
  fi
  [ "$deadline_left" -gt 0 ] || deadline_left=0
}

# Sets `longest`.
longest_timer() {
  longest=0
  list_generations
  for each in $generations; do
    state_of "$each"
    case $state in armed | prepared) ;; *) continue ;; esac
    timer_of "$each"
    [ "$deadline_left" -le "$longest" ] || longest=$deadline_left
  done
}

# $1 generation: sets G.
choose() {
  case $1 in *[!a-z0-9-]* | '') refuse input 'not the name of a generation' ;; esac
  G=$S/generations/$1
  [ -d "$G" ] || refuse state "there is no generation $1 here"
}

# $1 generation, $2 the state that it has to be in: sets G, for whoever has the lease.
choose_in_state() {
  check_fence
  choose "$1"
  state_of "$1"
  [ "$state" = "$2" ] || refuse state "generation $1 is $state"
}

# Sets `plan` to that of the generation, and IFS for a loop over its lines, which puts IFS back: `read` would take a system call for every byte.
read_plan() {
  if [ "$plan_of" != "$G" ]; then
    find_plan
    plan=$(cat "$plan_file") || refuse_plan
    [ -n "$plan" ] || plan=-
    plan_of=$G
  fi
  IFS=$NL
}
plan_of=

# Sets plan_file. What a damaged disk has left of a plan would take back less than there is, so it is kept twice, with its sum: one of the three may be lost.
# Earlier versions wrote it once.
find_plan() {
  [ "$plan_file_of" != "$G" ] || return 0
  plan_file=$G/plan
  if [ -f "$G/plan.sum" ]; then
    plan_sum=
    IFS= read -r plan_sum <"$G/plan.sum"
    if ! is_plan "$plan_file" && ! cmp -s "$plan_file" "$G/plan.copy"; then
      plan_file=$G/plan.copy
      is_plan "$plan_file" || refuse_plan
    fi
  fi
  plan_file_of=$G
}
plan_file_of=

refuse_plan() {
  refuse state "what generation ${G##*/} changes cannot be read any more: compare the files in $G/old with those in place, put back by hand what is missing, then remove $G"
}

is_plan() {
  plan_is=$(sha256sum <"$1" 2>/dev/null) && [ "${plan_is%% *}" = "$plan_sum" ]
}

# $1 pattern of a line, as in "case".
is_planned() {
  read_plan
  for planned_line in $plan; do
    # shellcheck disable=SC2254
    case $planned_line in $1) unset IFS && return ;; esac
  done
  unset IFS
  return 1
}

# The same for the list of managed files: sets `table`.
read_table() {
  table=
  find_known files
  [ ! -f "$known_at" ] || table=$(cat "$known_at") || refuse state '/var/lib/quorate/files cannot be read'
  IFS=$NL
  for line in $table; do
    case $line in
    /*"$TAB"?*"$TAB"?*"$TAB"?*"$TAB"?*"$TAB"?*) ;;
    *) refuse state '/var/lib/quorate/files is damaged, and has no copy: remove it, and deploy with --adopt, which keeps what differs from the lab in /var/lib/quorate/adopted' ;;
    esac
  done
}

# $1 from, $2 to. The rename is what decides.
turn() {
  mv -T "$G/$1" "$G/$2" 2>/dev/null && sync "$G"
}

note() {
  printf '%s\n' "$*" >>"$G/journal" && sync "$G/journal"
}

# What a full disk has left of a line must not swallow the next one.
end_journal_line() {
  [ ! -s "$G/journal" ] || [ -z "$(tail -c 1 "$G/journal")" ] || printf '\n' >>"$G/journal"
}

# $1 a line of the journal; with $2 "*", how one begins.
noted() {
  [ ! -f "$G/journal" ] || while IFS= read -r noted_line || [ -n "$noted_line" ]; do
    # shellcheck disable=SC2254
    case $noted_line in "$1"${2-}) return 0 ;; esac
  done <"$G/journal"
  return 1
}

# Whether a file of the plan lies in /etc/pve.
is_shared_planned() { is_planned "file$TAB*${TAB}pmxcfs$TAB*"; }

# Sets `content`: a file's sha256, "absent", or "other" for what is no regular file; empty, and fails, where it cannot be read.
content_of() {
  content=other
  if [ -L "$1" ]; then
    return 0
  elif [ -f "$1" ]; then
    content=
    content_sum=$(sha256sum <"$1") && content=${content_sum%% *}
  elif [ ! -e "$1" ]; then
    content=absent
  fi
}

# Sets `access`: mode and owner, "0644 root:root". Only root can give files away: an embedded node without root owns them all, and is asked
# for no more.
access_of() {
  access=$(stat -c '%a %U:%G' "$1") || return 1
  access_in_full "${access%% *}" "${access#* }"
}

# $1 mode as stat prints it, $2 owner.
access_in_full() {
  access_mode=$1
  while [ "${#access_mode}" -lt 4 ]; do access_mode=0$access_mode; done
  if [ "$AM_ROOT" = yes ]; then access="$access_mode $2"; else access="$access_mode root:root"; fi
}
