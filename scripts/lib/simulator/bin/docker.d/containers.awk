# Containers. The store has whether one was started or stopped, and the traits of its image decide what has become of it since.

function label(node, name) { return get(node T "Config" T "Labels" T "com.docker.compose." name) }
function status(node) { return get(node T "State" T "Status") }
function is_running(node) { return status(node) ~ /^(running|restarting)$/ }
function container_name(node) { return substr(get(node T "Name"), 2) }
function restart_policy(node) { return get(node T "HostConfig" T "RestartPolicy" T "Name") }

function derive_state(node,   image, state, phase, health) {
  image = get(node T "Origin")
  state = node T "State"
  drop(state)
  phase = get(node T "Phase")
  if (phase == "created") set_state(node, "created", 0, 0)
  else if (has(trait(image, "crashes")) || get(node T "IsRefused") == 1)
    if (phase == "stopped" || restart_policy(node) == "no") set_state(node, "exited", 1, 0)
    else set_state(node, "restarting", 1, 3)
  else if (phase == "stopped") set_state(node, "exited", has(trait(image, "job")) ? 0 : 143, 0)
  else if (!has(trait(image, "job"))) set_state(node, "running", 0, 0)
  else if (restart_policy(node) ~ /^(no|on-failure)$/) set_state(node, "exited", 0, 0)
  else set_state(node, "restarting", 0, 3)

  if (get(node T "HasCheck") == 1 || has(trait(image, "healthy"))) health = "healthy"
  if (has(trait(image, "starting"))) health = "starting"
  if (has(trait(image, "unhealthy")) || (health != "" && status(node) != "running")) health = "unhealthy"
  if (health == "" || phase == "created") return
  put(state T "Health" T "Status", health)
  put(state T "Health" T "Log" T 1 T "Output", get(trait(image, "unhealthy") T 1))
}

function set_state(node, name, code, restarts) {
  put(node T "State" T "Status", name)
  put(node T "State" T "Running", is_running(node) ? "true" : "false")
  put(node T "State" T "ExitCode", code)
  put(node T "State" T "StartedAt", name == "created" ? "0001-01-01T00:00:00Z" : get(node T "StartedAt"))
  put(node T "RestartCount", restarts)
}

# The start lies years back, so that no soak takes real time.
function start_container(node) {
  if (is_running(node)) return 1
  if (!has_volume_folders(node)) return 0
  save(node T "Phase", "started")
  save(node T "StartedAt", sprintf("2020-01-01T00:00:00.%09dZ", Change_count))
  save(node T "IsRefused", mounts_refused_file(node) || !run_image_script(node))
  journal("start " container_name(node))
  derive_state(node)
  return 1
}

function has_volume_folders(node,   i, mount, source) {
  for (i = 1; i <= size(node T "Mounts"); i++) {
    mount = child(node T "Mounts", i)
    if (get(mount T "Type") != "volume") continue
    wait_for_folders()
    source = mounted_folder(mount)
    if (source != "" && system("[ -e " quote_shell(source) " ]") != 0) return daemon_error("stat " source ": no such file or directory")
  }
  return 1
}

# Where the container's writes go. A share is not simulated, so its data stays in the volume's own folder.
function mounted_folder(mount,   options) {
  options = "volume" T get(mount T "Name") T "Options"
  return get(options T "o") ~ /bind/ ? get(options T "device") : get(mount T "Source")
}

# Runs the image's `runs` traits as one script, and returns whether that has succeeded.
function run_image_script(node,   lines, i, text, script, path) {
  lines = trait(get(node T "Origin"), "runs")
  if (size(lines) == 0) return 1
  for (i = 1; i <= size(lines); i++) text = text get(lines T i) "\n"
  while (match(text, /[{]\/[^}]*[}]/)) {
    script = script substr(text, 1, RSTART - 1)
    path = substr(text, RSTART + 1, RLENGTH - 2)
    text = substr(text, RSTART + RLENGTH)
    script = script quote_shell(locate_path(node, path))
  }
  wait_for_folders()
  return system("exec >/dev/null 2>&1; umask 022; set -e\n" script text) == 0
}

# The location of a path in the container. Outside its mounts, that is a folder that no other container sees.
function locate_path(node, path,   i, target, deepest, location) {
  for (i = 1; i <= size(node T "Mounts"); i++) {
    target = get(node T "Mounts" T i T "Destination")
    if (index(path "/", target "/") != 1 || length(target) < length(deepest)) continue
    deepest = target
    location = mounted_folder(node T "Mounts" T i) substr(path, length(target) + 1)
  }
  if (location != "") return location
  target = location = Root "/run/sim/docker/layers/" get(node T "Id") path
  sub(/\/[^\/]*$/, "", target)
  create_folder(target)
  return location
}

# Also creates the missing sources of bind mounts, as folders.
function mounts_refused_file(node,   i, mount, source, search) {
  for (i = 1; i <= size(node T "Mounts"); i++) {
    mount = child(node T "Mounts", i)
    source = get(mount T "Source")
    if (get(mount T "Type") != "bind") continue
    create_folder(source)
    if (index(source "/", label(node, "project.working_dir") "/") == 1 && source !~ /'/) search = search " '" source "'"
  }
  return search != "" && system("grep -rqsx '# embedded: refuse'" search) == 0
}

function stop_container(node) {
  if (!is_running(node)) return
  save(node T "Phase", "stopped")
  journal("stop " container_name(node))
  derive_state(node)
}

function remove_container(node, has_volumes,   i, names, volume) {
  for (i = 1; has_volumes && i <= size(node T "Mounts"); i++) names[i] = get(node T "Mounts" T i T "Name")
  journal("remove " container_name(node))
  remove(node)
  for (i in names) {
    volume = "volume" T names[i]
    if (has(volume T "IsAnonymous") && !is_in_use("volume", names[i])) remove_volume(volume)
  }
}

function remove_volume(node) {
  if (has(node T "Mountpoint")) system("rm -rf " quote_shell(on_host("..", get(node T "Mountpoint"))))
  remove(node)
}

function start_daemon(   i, node) {
  for (i = 1; i <= size("container"); i++) {
    node = child("container", i)
    if (!is_running(node) && (restart_policy(node) != "always" || status(node) == "created")) continue
    stop_container(node)
    if (restart_policy(node) ~ /^(always|unless-stopped)$/) start_container(node)
  }
}

function is_in_use(kind, name,   i, node) {
  for (i = 1; i <= size("container"); i++) {
    node = child("container", i)
    if (kind == "volume" && mounts_volume(node, name)) return 1
    if (kind == "network" && is_running(node) && has(node T "NetworkSettings" T "Networks" T name)) return 1
  }
  return 0
}

function mounts_volume(node, name,   i) {
  for (i = 1; i <= size(node T "Mounts"); i++) if (get(child(node T "Mounts", i) T "Name") == name) return 1
  return 0
}
