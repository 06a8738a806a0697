# Reads a Compose project into the node "model". It knows neither `include` nor `extends`.

BEGIN { Services = "model" T "services" }

# Sets `Project`, `Folder` and `Files`.
function load_project(   names, count, i, file) {
  count = split(Option["file"], names, "\n")
  Folder = on_host(Option["project-directory"], ENVIRON["PWD"])
  if (count > 0 && Option["project-directory"] == "") Folder = on_host("..", on_host(names[1], Folder))
  if (count == 0) count = find_default_files(names)
  if (count == 0) return 0

  read_variables(on_host(Option["env-file"] == "" ? ".env" : Option["env-file"], Folder))
  for (i = 1; i <= count; i++) {
    file = on_host(names[i], ENVIRON["PWD"])
    if (!is_file(file)) fail("open " file ": no such file or directory", 14)
    Files = Files (i > 1 ? "," : "") file
    read_yaml(file, "file" i)
    merge("file" i, "model")
  }
  interpolate_tree("model")

  if (Project == "") Project = Env["COMPOSE_PROJECT_NAME"]
  if (Project == "") Project = get("model" T "name")
  if (Project == "" && match(Folder, /[^\/]*$/)) Project = tolower(substr(Folder, RSTART))
  drop_inactive_services()
  add_defined_services()
  return 1
}

function find_default_files(found,   names, i, count) {
  split("compose.yaml compose.yml docker-compose.yml docker-compose.yaml", names, " ")
  for (i = 1; i <= 4 && count == 0; i++) if (is_file(Folder "/" names[i])) found[++count] = Folder "/" names[i]
  if (count == 0) return 0
  found[2] = found[1]
  sub(/\.ya?ml$/, ".override&", found[2])
  return is_file(found[2]) ? 2 : 1
}

function read_variables(file,   line) {
  while ((getline line <file) > 0) {
    sub(/^export /, "", line)
    if (match(line, /^[A-Za-z_0-9]+=/)) Env[substr(line, 1, RLENGTH - 1)] = unquote(trim(substr(line, RLENGTH + 1)))
  }
  close(file)
}

function interpolate_tree(node,   i) {
  if (get(node) ~ /\$/) put(node, interpolate(get(node)))
  for (i = 1; i <= size(node); i++) interpolate_tree(child(node, i))
}

function interpolate(text,   result, reference, name, value) {
  while (match(text, /\$(\$|[A-Za-z_][A-Za-z_0-9]*|[{][^}]*[}])/)) {
    result = result substr(text, 1, RSTART - 1)
    name = reference = substr(text, RSTART + 1, RLENGTH - 1)
    text = substr(text, RSTART + RLENGTH)
    gsub(/^[{]|[-:?+}].*/, "", name)
    value = name == "$" ? "$" : Env[name]
    if (value == "" && sub(/^[{][A-Za-z_0-9]*:?-/, "", reference)) value = substr(reference, 1, length(reference) - 1)
    result = result value
  }
  return result text
}

function drop_inactive_services(   i, j, profiles, is_active) {
  for (i = size(Services); i > 0; i--) {
    profiles = child(Services, i) T "profiles"
    is_active = size(profiles) == 0
    for (j = 1; j <= size(profiles); j++) if (index("," Env["COMPOSE_PROFILES"] ",", "," get(profiles T j) ",")) is_active = 1
    if (!is_active) drop(child(Services, i))
  }
}

# quorate's definition has the services and images of a project that is beyond this reader. It only counts for the files that it names.
function add_defined_services(   search, file, line, words, path, files) {
  if (Option["project-directory"] == "" || Project !~ /^[a-z0-9_-]+$/) return
  search = "grep -lsx 'project " Project "' \"$QUORATE_ROOT\"/etc/quorate/apps/*.conf"
  # During a rename, two definitions have the project.
  if ((search | getline file) <= 0 || (search | getline line) > 0) return
  while ((getline line <file) > 0) {
    split(line, words, " ")
    if (words[1] == "path") path = Root words[2]
    if (words[1] == "compose") files = files (files == "" ? "" : ",") on_host(words[2], path)
    if (words[1] == "service" && files == Files) put(Services T words[2] T "image", words[3])
  }
}

# Docker's name for an entry of `volumes` or `networks`.
function resource_name(section, key,   node) {
  node = "model" T section T key
  if (get(node T "name") != "") return get(node T "name")
  if (get(node T "external" T "name") != "") return get(node T "external" T "name")
  return is_external(section, key) ? key : Project "_" key
}

function is_external(section, key) { return is_true("@model" T section T key T "external") }

# Fills `keys` with the names in a list or map, and returns their number.
function list_names(node, keys,   i) {
  for (i = 1; i <= size(node); i++) keys[i] = is_map(node) ? Key[node, i] : get(node T i)
  return size(node)
}

function list_networks(service, keys) {
  if (has(service T "network_mode")) return 0
  keys[1] = "default"
  return size(service T "networks") == 0 ? 1 : list_names(service T "networks", keys)
}

# Sets `Mount` from an entry of a service's `volumes`.
function parse_mount(node,   fields, count) {
  count = split(get(node), fields, ":")
  Mount["source"] = count > 1 ? fields[1] : get(node T "source")
  Mount["target"] = count > 0 ? fields[count > 1 ? 2 : 1] : get(node T "target")
  Mount["writable"] = fields[3] ~ /(^|,)ro(,|$)/ || get(node T "read_only") == "true" ? "false" : "true"
  Mount["type"] = has(node T "type") ? get(node T "type") : Mount["source"] ~ /^[.\/~]/ ? "bind" : "volume"
}

# As in Compose, the content of `env_file` counts, and that of a mounted file does not.
function hash_service(service,   text, files, i, file, line) {
  text = to_json(service) Folder
  files = service T "env_file"
  for (i = size(files) > 0; has(files) && i <= size(files); i++) {
    file = on_host(i == 0 ? get(files) : get(files T i) get(files T i T "path"), Folder)
    while ((getline line <file) > 0) text = text line
    close(file)
  }
  for (i = 1; i <= size(service T "volumes"); i++) {
    parse_mount(service T "volumes" T i)
    text = text resource_name("volumes", Mount["source"])
  }
  return hash(text)
}
