# The commands for containers, images, volumes and networks.

function run_object_command(kind, verb,   i, node) {
  if (verb == "ls") return list_objects(kind)
  if (verb == "inspect" && !("format" in Option)) return inspect_as_json(kind)
  for (i = 1; i <= (verb ~ /^(rename|tag)$/ ? 1 : Argument_count); i++)
    if (verb == "pull") report_pull(Argument[i])
    else if (verb == "create" && kind == "volume") say(get(create_volume(Argument[i]) T "Name"))
    else if (verb == "create" && kind == "network") say(get(create_network(Argument[i]) T "Id"))
    else if ((node = require_object(kind, Argument[i])) == "") continue
    else if (verb == "inspect") say(format(Option["format"], node))
    else if (verb == "logs") print_logs(node)
    else if (verb == "rename") save(node T "Name", "/" Argument[2])
    else if (verb == "tag") report_tag(node, Argument[2])
    else if (verb == "rm" && kind == "image") remove_image(node, Argument[i])
    else if (change_object(kind, verb, node)) say(Argument[i])
}

function require_object(kind, name,   node) {
  node = find_object(kind, name)
  if (node != "") return node
  if (kind == "volume") daemon_error("get " name ": no such volume")
  else if (kind == "network") daemon_error("network " name " not found")
  else daemon_error("No such " kind ": " (kind == "image" && name !~ /^sha256:/ ? normalize_image(name) : name))
  return ""
}

function inspect_as_json(kind,   i, node, text) {
  for (i = 1; i <= Argument_count; i++) if ((node = require_object(kind, Argument[i])) != "") text = text (text == "" ? "" : ",") to_json(node)
  say("[" text "]")
}

function report_pull(name,   layer) {
  if (!pull_image(name)) return
  layer = substr(hash(name), 1, 12)
  if (!("quiet" in Option)) say(layer ": Pulling fs layer\n" layer ": Download complete\nStatus: Downloaded newer image for " normalize_image(name))
  say(normalize_image(name))
}

function print_logs(node,   lines, i) {
  lines = trait(get(node T "Origin"), "log")
  for (i = 1; i <= size(lines); i++) if (!("tail" in Option) || i > size(lines) - Option["tail"]) say(get(lines T i))
}

function change_object(kind, verb, node) {
  if (verb == "rm" && kind != "container") {
    if (is_in_use(kind, get(node T "Name"))) return daemon_error(kind " " get(node T "Name") " is in use")
    if (kind == "volume") remove_volume(node)
    else remove(node)
  } else if (verb == "rm") {
    if (is_running(node) && !("force" in Option)) return daemon_error("cannot remove container \"" get(node T "Name") "\": container is running")
    remove_container(node, "volumes" in Option)
  } else if (verb == "update") save(node T "HostConfig" T "RestartPolicy" T "Name", Option["restart"])
  else if (verb ~ /^(start|stop|restart|kill)$/) {
    if (verb != "start") stop_container(node)
    if (verb ~ /start/) return start_container(node)
  } else unknown(kind " " verb)
  return 1
}

# The newest container is listed first.
function list_objects(kind,   template, i, node) {
  template = "quiet" in Option ? (kind == "volume" ? "{{.Name}}" : "{{.ID}}") : Option["format"]
  if (template == "") unknown("a table of each " kind)
  gsub(/\\t/, "\t", template)
  for (i = 1; i <= size(kind); i++) {
    node = child(kind, kind == "container" ? size(kind) + 1 - i : i)
    describe_row(kind, node)
    if ((kind != "container" || "all" in Option || is_running(node)) && passes_filters(kind, node)) say(format(template, "row"))
  }
}

function describe_row(kind, node,   id, tag, colon) {
  drop("row")
  id = get(node T "Id")
  put("row" T "ID", "no-trunc" in Option ? id : substr(id, kind == "image" ? 8 : 1, 12))
  merge(kind == "container" ? node T "Config" T "Labels" : node T "Labels", "row" T "Label")
  if (kind == "container") {
    put("row" T "Names", container_name(node))
    put("row" T "Image", get(node T "Config" T "Image"))
    put("row" T "State", status(node))
  } else if (kind == "image") {
    colon = match(tag = has(node T "Tag") ? get(node T "Tag") : "<none>:<none>", /:[^:]*$/)
    put("row" T "Repository", substr(tag, 1, colon - 1))
    put("row" T "Tag", substr(tag, colon + 1))
  } else {
    put("row" T "Name", get(node T "Name"))
    put("row" T "Driver", get(node T "Driver"))
    put("row" T "Mountpoint", get(node T "Mountpoint"))
  }
}

function passes_filters(kind, node,   filters, i, fields, count, entry) {
  for (i = split(Option["filter"], filters, "\n"); i > 0; i--) {
    count = split(filters[i], fields, "=")
    entry = "row" T "Label" T fields[2]
    if (fields[1] == "label") { if (!has(entry) || (count > 2 && get(entry) != fields[3])) return 0 }
    else if (fields[1] == "name") { if (get(node T "Name") !~ fields[2]) return 0 }
    else if (fields[1] == "status") { if (status(node) != fields[2]) return 0 }
    else if (fields[1] == "ancestor") { if (get(node T "Image") != get(find_object("image", fields[2]) T "Id")) return 0 }
    else if (fields[1] == "volume") { if (!mounts_volume(node, fields[2])) return 0 }
    else unknown("the filter " fields[1])
  }
  return 1
}
