# The daemon's state, in run/sim/docker:
#   objects  a log of changes to the nodes container, image, volume and network. A line is a node and its value, or "-" and a node that was removed.
#   traits   lines "IMAGE TRAIT [TEXT]", which tests and the demo write. See ImageTrait in scripts/lib/simulator/operate-host.ts.

function load_store(   line, words) {
  Objects = Root "/run/sim/docker/objects"
  while ((getline line <Objects) > 0) {
    Change_count++
    if (sub(/^-/, "", line)) drop(line)
    else if (match(line, /\t[^\t]*$/)) put(substr(line, 1, RSTART - 1), substr(line, RSTART + 1))
  }
  close(Objects)

  while ((getline line <(Root "/run/sim/docker/traits")) > 0) {
    split(line, words, " ")
    put(append("trait" T normalize_image(words[1]) T words[2]), substr(line, length(words[1] words[2]) + 3))
  }
}

# Each line is a write of its own, because several clients may run at once.
function record(line) {
  Change_count++
  print line >>Objects
  fflush(Objects)
}

function save(node, value) {
  gsub(/[\t\n]/, " ", value)
  put(node, value)
  record(node T value)
}

function remove(node) {
  record("-" node)
  drop(node)
}

function journal(text) { print uptime " docker: " text >>(Root "/run/sim/journal") }

function normalize_image(name) {
  sub(/^docker\.io\/(library\/)?/, "", name)
  return name ~ /:[^\/]*$/ ? name : name ":latest"
}

function trait(image, name) { return "trait" T normalize_image(image) T name }

# 64 hexadecimal digits.
function hash(text,   i, sum, digits) {
  if (!("a" in Code)) for (i = 1; i < 256; i++) Code[sprintf("%c", i)] = i
  for (i = 1; i <= length(text); i++) sum = (sum * 263 + Code[substr(text, i, 1)]) % 2147483647
  for (i = 1; i <= 8; i++) digits = digits sprintf("%08x", sum = (sum * 48271 + i) % 2147483647)
  return digits
}

function new_id(name) { return hash(Root " " Change_count " " name) }

# The real location of a path on the host. ".." does not lead out of the host's folder.
function on_host(path, folder,   names, count, i) {
  if (path !~ /^\//) path = folder "/" path
  if (index(path "/", Root "/") == 1) path = substr(path, length(Root) + 1)
  count = split(path, names, "/")
  path = ""
  for (i = 1; i <= count; i++)
    if (names[i] == "..") sub(/\/[^\/]*$/, "", path)
    else if (names[i] != "" && names[i] != ".") path = path "/" names[i]
  return Root path
}

# Nor does a symbolic link.
function create_folder(path) {
  Folder_maker = "while IFS= read -r path; do [ -e \"$path\" ] || case $(realpath -m \"$path\") in \"$QUORATE_ROOT\"/*) mkdir -p \"$path\" ;; esac; done"
  print path | Folder_maker
}

function wait_for_folders() { if (Folder_maker != "") close(Folder_maker) }

function quote_shell(text) {
  gsub(/'/, "'\"'\"'", text)
  return "'" text "'"
}

function is_file(path,   line, status) {
  status = (getline line <path)
  close(path)
  return status >= 0
}

function create_volume(name,   node) {
  node = "volume" T name
  if (has(node)) return node
  save(node T "Name", name)
  save(node T "Driver", "local")
  save(node T "Mountpoint", on_host("/var/lib/docker/volumes/" name "/_data"))
  create_folder(get(node T "Mountpoint"))
  return node
}

function create_network(name,   node) {
  node = "network" T name
  if (has(node)) return node
  save(node T "Name", name)
  save(node T "Id", new_id(name))
  save(node T "Driver", "bridge")
  return node
}

# Returns the node, or "". An ID may be abbreviated.
function find_object(kind, name,   i, node, id) {
  if (kind == "image" && has(kind T normalize_image(name))) return kind T normalize_image(name)
  for (i = 1; i <= size(kind); i++) {
    node = child(kind, i)
    id = get(node T "Id")
    if (get(node T "Name") == name || get(node T "Name") == "/" name || (length(name) >= 12 && (index(id, name) == 1 || index(id, "sha256:" name) == 1))) return node
  }
  return ""
}
