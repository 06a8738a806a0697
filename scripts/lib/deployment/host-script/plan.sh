# The plan of a generation: its files and actions, as verb_stage wrote them.

# Sets `plan` to that of the generation, and IFS for a loop over its lines, which puts IFS back: `read` would take a system call for every byte.
read_plan() {
  if [ "$plan_of" != "$G" ]; then
    find_plan
    plan=$(cat "$plan_file") || refuse_damaged_plan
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
    if ! is_plan_intact "$plan_file" && ! cmp -s "$plan_file" "$G/plan.copy"; then
      plan_file=$G/plan.copy
      is_plan_intact "$plan_file" || refuse_damaged_plan
    fi
  fi
  plan_file_of=$G
}
plan_file_of=

refuse_damaged_plan() {
  refuse state "what generation ${G##*/} changes cannot be read any more: compare the files in $G/old with those in place, put back by hand what is missing, then remove $G"
}

is_plan_intact() {
  plan_is=$(sha256sum <"$1" 2>/dev/null) && [ "${plan_is%% *}" = "$plan_sum" ]
}

# A line of the plan: file INDEX OP PATH MODE OWNER STORE HASH EXPECT RENDER PREFIX SERIAL FROM. "-" where there is nothing to say.
# OP put, remove, keep (already up to date: only written down), copy (pmxcfs lays it whenever FROM changes there, and this is what a revert
# makes of it where pmxcfs cannot). EXPECT is what inspect saw. SERIAL goes in front of a revert.
# $1 a line: sets f_…, and leaves IFS as it is at the start; fails where the line is about something else.
parse_file_line() {
  IFS=$TAB
  # shellcheck disable=SC2086
  set -- $1
  unset IFS
  [ "$1" = file ] || return 1
  f_index=$2 f_op=$3 f_path=$4 f_mode=$5 f_owner=$6 f_store=$7 f_hash=$8 f_expect=$9
  shift 9
  f_render=$1 f_prefix=$2 f_serial=$3 f_from=$4
  f_live=$R$f_path
  ! is_guest_config "$f_path" || f_live=$T/guests/${f_path##*/}
}

# $1 pattern of a line, as in "case".
plan_has() {
  read_plan
  for planned_line in $plan; do
    # shellcheck disable=SC2254
    case $planned_line in $1) unset IFS && return ;; esac
  done
  unset IFS
  return 1
}

# Whether a file of the plan lies in /etc/pve.
plan_has_pmxcfs_files() { plan_has "file$TAB*${TAB}pmxcfs$TAB*"; }

plan_has_removals() { plan_has "file$TAB*${TAB}remove$TAB/*"; }

plan_has_unit_files() {
  plan_has "file$TAB*$TAB/etc/systemd/*"
}

is_lockstep() { plan_has lockstep; }

is_co_managed() {
  read_path_flags
  case $among_paths in *"$NL$f_path$NL"*) ;; *) return 1 ;; esac
}

# Whether the deployer saw that somebody had edited it.
has_drifted() {
  read_path_flags
  case $unmanaged_paths in *"$NL$f_path$NL"*) ;; *) return 1 ;; esac
}

# Sets among_paths and unmanaged_paths to those that the plan names so, each between two line ends.
read_path_flags() {
  [ "$marks_of" != "$G" ] || return 0
  among_paths=$NL unmanaged_paths=$NL
  read_plan
  for mark in $plan; do
    case $mark in
    among"$TAB"*) among_paths=$among_paths${mark#among"$TAB"}$NL ;;
    strange"$TAB"*) unmanaged_paths=$unmanaged_paths${mark#strange"$TAB"}$NL ;;
    esac
  done
  unset IFS
  marks_of=$G
}
marks_of=
