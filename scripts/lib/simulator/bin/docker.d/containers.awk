# Containers. The store has whether one was started or stopped, and the traits of its image decide what has become of it since.

function label(node, name) { return get(node T "Config" T "Labels" T "com.docker.compose." name) }
function status(node) { return get(node T "State" T "Status") }
function is_running(node) { return status(node) ~ /^(running|restarting)$/ }
function container_name(node) { return substr(get(node T "Name"), 2) }
function restart_policy(node) { return get(node T "HostConfig" T "RestartPolicy" T "Name") }

function derive_state(node,   image, state, phase, health) {
  image = get(node T "Config" T "Image")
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
  if (is_running(node)) return
  save(node T "Phase", "started")
  save(node T "StartedAt", sprintf("2020-01-01T00:00:00.%09dZ", Change_count))
  save(node T "IsRefused", mounts_refused_file(node))
  journal("start " container_name(node))
  derive_state(node)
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

function remove_container(node) {
  journal("remove " container_name(node))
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
