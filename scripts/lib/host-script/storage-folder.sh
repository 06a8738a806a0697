# Finds the files of a "dir" storage without pvesm or pveam, which need a second to start. Based on pve-storage 9.1.7 (Storage/Plugin.pm).

# $1 storage, $2 vztmpl, iso, import or snippets. Sets storage_folder. Fails unless storage.cfg plainly says where that content is. The caller then asks
# Proxmox VE, as it does for a file that is not in the folder.
find_storage_folder() {
  storage_folder=$(awk -v "id=$1" -v "type=$2" '
    /^[a-z]/ { is_own = $1 == "dir:" && $2 == id }
    !is_own { next }
    $1 == "path" && NF == 2 && (id != "local" || $2 == "/var/lib/vz") { path = $2 }
    $1 == "content" { has_type = index("," $2 ",", "," type ",") }
    $1 ~ /^(content-dirs|disable|is_mountpoint|nodes)$/ { is_special = 1 }
    END { if (path != "" && has_type && !is_special) print path "/" (type == "vztmpl" ? "template/cache" : type == "iso" ? "template/iso" : type) }
  ' "$R/etc/pve/storage.cfg" 2>/dev/null </dev/null)
  [ -n "$storage_folder" ] && storage_folder=$R$storage_folder
}
