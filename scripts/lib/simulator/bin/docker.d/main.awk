# Reads the command line. Messages and exit codes follow Docker 26.1 and Compose 2.26. This file is loaded last, because its BEGIN runs the command.

BEGIN {
  Root = ENVIRON["QUORATE_ROOT"]
  parse_arguments()
  load_store()
  derive_tags()
  for (position = 1; position <= size("container"); position++) derive_state(child("container", position))
  run(take_argument())
  exit Exit_code
}

function run(command,   i, names) {
  if (command == "" && "version" in Option) return say("Docker version 26.1.5+dfsg1, build a72d7cd")
  if (command == "compose") return run_compose(take_argument())
  if (command == "sim-start-daemon") return start_daemon()
  require_daemon()
  split("bridge host none", names, " ")
  for (i = 1; i <= 3; i++) create_network(names[i])

  if (command ~ /^(version|info)$/) describe_daemon()
  else if (command ~ /^(container|image|volume|network)$/) run_object_command(command, take_argument())
  else if (command == "ps") run_object_command("container", "ls")
  else if (command == "images") run_object_command("image", "ls")
  else if (command ~ /^(pull|tag)$/) run_object_command("image", command)
  else if (command == "rmi") run_object_command("image", "rm")
  else if (command ~ /^(inspect|logs|start|stop|restart|kill|rm|update|rename)$/) run_object_command("container", command)
  else unknown(command)
}

function describe_daemon() {
  put("daemon" T "ServerVersion", "26.1.5+dfsg1")
  put("daemon" T "Server" T "Version", "26.1.5+dfsg1")
  put("daemon" T "DockerRootDir", Root "/var/lib/docker")
  say(format("format" in Option ? Option["format"] : "Server Version: {{.ServerVersion}}", "daemon"))
}

# Fills `Option` and `Argument`. The values of a repeated option are joined with newlines.
function parse_arguments(   i, name, value, is_literal) {
  for (i = 1; i < ARGC; i++) {
    name = ARGV[i]
    value = ""
    if (name == "--") is_literal = i > 1
    else if (is_literal || name !~ /^-/) Argument[++Argument_count] = name
    else {
      if (match(name, /=/)) value = substr(name, RSTART + 1)
      sub(/=.*/, "", name)
      name = long_name(name)
      if (ARGV[i] !~ /=/ && name ~ /^(ansi|env-file|file|filter|format|platform|progress|project-directory|project-name|pull|restart|tail|time|timeout)$/) value = ARGV[++i]
      if (name in Option) value = Option[name] "\n" value
      Option[name] = value
    }
  }
}

function long_name(name) {
  if (name == "-f") return Argument[1] == "compose" ? "file" : Argument[1] Argument[2] ~ /inspect|info|version/ ? "format" : Argument[1] Argument[2] ~ /rm/ ? "force" : "filter"
  if (name == "-aq") Option["all"]
  if (name ~ /^-a?q$/) return "quiet"
  return name == "-a" ? "all" : name == "-p" ? "project-name" : name == "-v" ? "volumes" : substr(name, 3)
}

function take_argument(   first, i) {
  if (Argument_count == 0) return ""
  first = Argument[1]
  for (i = 1; i < Argument_count; i++) Argument[i] = Argument[i + 1]
  Argument_count--
  return first
}

function require_daemon() {
  if (!has_daemon) fail("Cannot connect to the Docker daemon at unix:///var/run/docker.sock. Is the docker daemon running?", 1)
}

function say(text) { print text }

function warn(text) {
  fflush()
  print text >"/dev/stderr"
}

function daemon_error(text) {
  warn("Error response from daemon: " text)
  Exit_code = 1
  return 0
}

function fail(text, code) {
  warn(text)
  exit code
}

function unknown(what) { fail("docker: the test double does not know " what, 125) }
