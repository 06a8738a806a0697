# docker compose. Its own options precede the verb.

function run_compose(verb,   i) {
  if (!has_compose) fail("docker: 'compose' is not a docker command.\nSee 'docker --help'", 1)
  if (verb == "version") return say("short" in Option ? "2.26.1-4" : "Docker Compose version 2.26.1-4")
  Project = Option["project-name"]
  if (!load_project() && (Project == "" || verb ~ /^(config|up|pull)$/)) fail("no configuration file provided: not found", 14)
  for (i = 1; i <= Argument_count; i++) Is_named[Argument[i]]

  if (verb == "config") return print_config()
  require_daemon()
  if (verb == "up") compose_up()
  else if (verb == "pull") pull_images("always")
  else if (verb ~ /^(start|stop|restart|down)$/) change_containers(verb)
  else if (verb == "logs") print_project_logs()
  else unknown("compose " verb)
}

# Compose also puts the container's name before each line.
function print_project_logs(   i, node) {
  for (i = 1; i <= size("container"); i++) {
    node = child("container", i)
    if (label(node, "project") == Project && is_selected(label(node, "service"))) print_logs(node)
  }
}

function is_selected(name) { return Argument_count == 0 || name in Is_named }

function print_config(   i) {
  for (i = 1; i <= size(Services); i++)
    if ("services" in Option) say(Key[Services, i])
    else if ("images" in Option) say(get(child(Services, i) T "image"))
}

function pull_images(policy,   i, image) {
  for (i = 1; i <= size(Services); i++) {
    image = get(child(Services, i) T "image")
    if (!is_selected(Key[Services, i]) || (policy != "always" && find_object("image", image) != "")) continue
    if (policy == "never") fail("Error response from daemon: No such image: " normalize_image(image), 1)
    if (!pull_image(image)) exit 18
  }
}

function compose_up(   i, name, node) {
  pull_images(Option["pull"])
  for (i = 1; i <= size(Services); i++) create_resources(child(Services, i))
  for (i = size("container"); "remove-orphans" in Option && i > 0; i--) {
    node = child("container", i)
    if (label(node, "project") == Project && !has(Services T label(node, "service"))) remove_container(node)
  }
  for (i = 1; i <= size(Services); i++) if (is_selected(Key[Services, i])) converge_service(Key[Services, i])
  for (i = 1; i <= size(Services); i++) if (is_selected(Key[Services, i]) && !("no-start" in Option)) start_service(Key[Services, i])
}

function create_resources(service,   keys, i) {
  for (i = list_networks(service, keys); i > 0; i--) create_resource("network", keys[i])
  for (i = 1; i <= size(service T "volumes"); i++) {
    parse_mount(service T "volumes" T i)
    if (Mount["type"] == "volume" && Mount["source"] != "") create_resource("volume", Mount["source"])
  }
}

function create_resource(kind, key,   name, node, options, i) {
  name = resource_name(kind "s", key)
  if (has(kind T name)) return
  if (is_external(kind "s", key))
    fail(kind == "volume" ? "external volume \"" name "\" not found" : "Error response from daemon: network " name " not found", 1)
  node = kind == "volume" ? create_volume(name) : create_network(name)
  save(node T "Labels" T "com.docker.compose.project", Project)
  save(node T "Labels" T "com.docker.compose." kind, key)
  if (has("model" T kind "s" T key T "driver")) save(node T "Driver", get("model" T kind "s" T key T "driver"))
  options = "model" T kind "s" T key T "driver_opts"
  for (i = 1; i <= size(options); i++) save(node T "Options" T Key[options, i], get(child(options, i)))
  if (get(node T "Options" T "o") !~ /bind/) return
  save(node T "Options" T "device", on_host(get(options T "device")))
  # Docker leaves this to the host's administrator.
  create_folder(get(node T "Options" T "device"))
}

function find_container(name,   i, node) {
  for (i = 1; i <= size("container"); i++) {
    node = child("container", i)
    if (label(node, "project") == Project && label(node, "service") == name) return node
  }
  return ""
}

function converge_service(name,   service, old, config, is_current, title, other) {
  service = Services T name
  old = find_container(name)
  config = hash_service(service)
  is_current = label(old, "config-hash") == config && get(old T "Image") == get(find_object("image", get(service T "image")) T "Id")
  if (old != "" && is_current && !("force-recreate" in Option)) return

  title = has(service T "container_name") ? get(service T "container_name") : Project "-" name "-1"
  other = find_object("container", title)
  if (other != "" && other != old)
    fail("Error response from daemon: Conflict. The container name \"/" title "\" is already in use by container \"" get(other T "Id") "\".", 1)
  create_container(name, title, config, old)
  if (old != "") remove_container(old)
}

function create_container(name, title, config, old,   service, id, node, labels, policy, keys, i) {
  service = Services T name
  id = new_id(title)
  node = "container" T id
  policy = get(service T "restart")
  sub(/:.*/, "", policy)
  save(node T "Id", id)
  save(node T "Name", "/" title)
  save(node T "Phase", "created")
  save(node T "HasCheck", has(service T "healthcheck" T "test"))
  save(node T "Image", get(find_object("image", get(service T "image")) T "Id"))
  save(node T "Origin", get(find_object("image", get(service T "image")) T "Origin"))
  save(node T "Config" T "Image", get(service T "image"))
  save(node T "HostConfig" T "RestartPolicy" T "Name", policy == "" ? "no" : policy)

  labels = node T "Config" T "Labels" T "com.docker.compose."
  save(labels "project", Project)
  save(labels "service", name)
  save(labels "oneoff", "False")
  save(labels "config-hash", config)
  save(labels "project.working_dir", Folder)
  save(labels "project.config_files", Files)

  for (i = 1; i <= size(service T "ports"); i++) add_port(node, service T "ports" T i)
  for (i = list_networks(service, keys); i > 0; i--) save(node T "NetworkSettings" T "Networks" T resource_name("networks", keys[i]), "")
  add_mounts(node, service, old)
  journal("create " title)
  derive_state(node)
}

function add_port(node, port,   fields, count, target, binding) {
  count = split(get(port), fields, ":")
  target = count > 0 ? fields[count] : get(port T "target")
  binding = append(node T "HostConfig" T "PortBindings" T target (target ~ /\// ? "" : "/tcp"))
  save(binding T "HostIp", fields[count - 2] get(port T "host_ip"))
  save(binding T "HostPort", fields[count - 1] get(port T "published"))
}

function add_mounts(node, service, old,   i, j, is_mounted, section, file, volumes) {
  # A later file overrides the mount with the same target.
  for (i = 1; i <= size(service T "volumes"); i++) {
    parse_mount(service T "volumes" T i)
    is_mounted[Mount["target"]] = i
  }
  for (i = 1; i <= size(service T "volumes"); i++) {
    parse_mount(service T "volumes" T i)
    if (is_mounted[Mount["target"]] != i) continue
    if (Mount["type"] == "bind") add_mount(node, "", on_host(Mount["source"], Folder), Mount["target"], Mount["writable"])
    else if (Mount["source"] != "") add_volume(node, resource_name("volumes", Mount["source"]), Mount["target"], Mount["writable"])
    else if (Mount["type"] == "volume") add_anonymous_volume(node, Mount["target"], old)
  }
  for (j = 1; j <= 2; j++) {
    section = j == 1 ? "configs" : "secrets"
    for (i = 1; i <= size(service T section); i++) {
      file = get("model" T section T get(service T section T i) get(service T section T i T "source") T "file")
      if (file != "") add_mount(node, "", on_host(file, Folder), "/run/" section "/" i, "false")
    }
  }
  volumes = trait(get(node T "Origin"), "volume")
  for (i = 1; i <= size(volumes); i++) if (!(get(volumes T i) in is_mounted)) add_anonymous_volume(node, get(volumes T i), old)
}

# Instead of a new anonymous volume, a container gets whatever the one that it replaces has mounted there.
function add_anonymous_volume(node, target, old,   i, mount, name) {
  for (i = 1; i <= size(old T "Mounts"); i++) {
    mount = child(old T "Mounts", i)
    if (get(mount T "Destination") == target) return add_mount(node, get(mount T "Name"), get(mount T "Source"), target, get(mount T "RW"))
  }
  name = new_id(target)
  save(create_volume(name) T "IsAnonymous", 1)
  add_volume(node, name, target, "true")
}

function add_volume(node, name, target, is_writable) { add_mount(node, name, get("volume" T name T "Mountpoint"), target, is_writable) }

function add_mount(node, name, source, target, is_writable,   mount) {
  mount = append(node T "Mounts")
  save(mount T "Type", name == "" ? "bind" : "volume")
  if (name != "") save(mount T "Name", name)
  save(mount T "Source", source)
  save(mount T "Destination", target)
  save(mount T "RW", is_writable)
}

function start_service(name,   needs, keys, i, condition, node) {
  if (name in Is_started) return
  Is_started[name]
  needs = Services T name T "depends_on"
  for (i = "no-deps" in Option ? 0 : list_names(needs, keys); i > 0; i--) {
    if (!has(Services T keys[i])) continue
    if (find_container(keys[i]) == "") converge_service(keys[i])
    start_service(keys[i])
    node = find_container(keys[i])
    condition = get(needs T keys[i] T "condition")
    if (condition == "service_healthy" && get(node T "State" T "Health" T "Status") == "unhealthy")
      fail("dependency failed to start: container " container_name(node) " is unhealthy", 1)
    if (condition == "service_completed_successfully" && get(node T "State" T "ExitCode") != 0)
      fail("service \"" keys[i] "\" didn't complete successfully: exit 1", 1)
  }
  if (!start_container(find_container(name))) exit 1
}

function change_containers(verb,   i, node) {
  for (i = size("container"); i > 0; i--) {
    node = child("container", i)
    if (label(node, "project") != Project || !is_selected(label(node, "service"))) continue
    if (verb != "start") stop_container(node)
    if (verb ~ /start/) start_container(node)
    if (verb == "down") remove_container(node)
  }
  if (verb == "down") remove_resources("network")
  if (verb == "down" && "volumes" in Option) remove_resources("volume")
}

function remove_resources(kind,   i, node) {
  for (i = size(kind); i > 0; i--) {
    node = child(kind, i)
    if (get(node T "Labels" T "com.docker.compose.project") == Project && !is_in_use(kind, Key[kind, i])) change_object(kind, "rm", node)
  }
}
