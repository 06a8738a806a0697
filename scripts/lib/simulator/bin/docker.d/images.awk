# Images. The store has a node for each tag, and one that is named by its ID for an image that has lost its last tag.
# `Origin` is the name under which an image has its traits, whatever it is tagged as.

function derive_tags(   i, j, node) {
  for (i = 1; i <= size("image"); i++) {
    node = child("image", i)
    drop(node T "RepoTags")
    touch(node T "RepoTags")
    for (j = 1; j <= size("image"); j++)
      if (has(child("image", j) T "Tag") && is_same_image(node, child("image", j))) put(append(node T "RepoTags"), Key["image", j])
  }
}

function is_same_image(node, other) { return get(node T "Id") == get(other T "Id") }

function pull_image(name,   origin) {
  journal("pull " name)
  if (has(trait(name, "missing"))) return daemon_error("manifest for " normalize_image(name) " not found: manifest unknown: manifest unknown")
  if (is_file(Root "/run/sim/apt-offline")) return daemon_error("Get \"https://registry-1.docker.io/v2/\": dial tcp: lookup registry-1.docker.io: no such host")
  origin = normalize_image(has(trait(name, "is")) ? get(trait(name, "is") T 1) : name)
  tag_image("sha256:" hash("image" T origin), origin, normalize_image(name))
  return 1
}

function report_tag(node, name) {
  if (name ~ /@/) fail("refusing to create a tag with a digest reference", 1)
  tag_image(get(node T "Id"), get(node T "Origin"), normalize_image(name))
}

function tag_image(id, origin, tag,   node) {
  node = "image" T tag
  if (size(node T "RepoTags") == 1 && get(node T "Id") != id) save_image("image" T get(node T "Id"), get(node T "Id"), get(node T "Origin"))
  if (has("image" T id)) remove("image" T id)
  save_image(node, id, origin)
  save(node T "Tag", tag)
  derive_tags()
}

function save_image(node, id, origin) {
  save(node T "Id", id)
  save(node T "Origin", origin)
  save(node T "Os", "linux")
  save(node T "Architecture", "amd64")
}

# `name` is a tag or an ID. The image goes with its last tag.
function remove_image(node, name,   id, is_tag, is_last, user) {
  id = get(node T "Id")
  is_tag = get(node T "Tag") == normalize_image(name)
  is_last = size(node T "RepoTags") <= 1
  user = substr(get(find_image_user(id) T "Id"), 1, 12)
  if ("force" in Option) unknown("image rm --force")
  if (!is_tag && !is_last) return daemon_error("conflict: unable to delete " substr(id, 8, 12) " (must be forced) - image is referenced in multiple repositories")
  if (is_last && user != "" && !is_tag) return daemon_error("conflict: unable to delete " substr(id, 8, 12) " (must be forced) - image is being used by stopped container " user)
  if (is_last && user != "")
    return daemon_error("conflict: unable to remove repository reference \"" name "\" (must force) - container " user " is using its referenced image " substr(id, 8, 12))

  if (has(node T "Tag")) say("Untagged: " get(node T "Tag"))
  if (is_last) say("Deleted: " id)
  remove(node)
  derive_tags()
}

function find_image_user(id,   i) {
  for (i = 1; i <= size("container"); i++) if (get(child("container", i) T "Image") == id) return child("container", i)
  return ""
}
