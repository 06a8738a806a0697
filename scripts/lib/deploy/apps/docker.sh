# Comes before each of the other scripts in this folder.
set -fu
R=${QUORATE_ROOT-}
[ -n "$R" ] || PATH=$PATH:/snap/bin

# The environment is that of quorate-app, so both reach the same daemon, with root's credentials.
run_docker() { env -i PATH="$PATH" HOME=/root ${R:+"QUORATE_ROOT=$R"} docker "$@" </dev/null; }
