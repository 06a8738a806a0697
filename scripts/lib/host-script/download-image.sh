# Downloads disk images and ISOs to a storage of a Proxmox VE node. Proxmox VE's own downloader unpacks neither xz nor disk images (pve-storage 9.1.7).
#
# A file is named after the checksum of its download, and gets that name only once it has been verified and unpacked. So a file with that name can be reused.

# $1 import or iso, $2 storage, $3 sha256 or sha512, $4 checksum, $5 URL, $6 the size of the disk in GiB for an image. Sets downloaded_volume.
provide_download() {
  download_name=quorate-$(printf '%.64s' "$4") download_formats='qcow2 raw'
  [ "$1" = import ] || download_formats=iso
  if ! { find_storage_folder "$2" "$1" && download_base=$storage_folder/$download_name && find_download; }; then
    download_base=$(pvesm path "$2:$1/$download_name.${download_formats#* }") || return
    download_base=${download_base%.*}
  fi
  mkdir -p "${download_base%/*}" || return
  # Another guest may be waiting for the same file.
  (flock 5 && { find_download || fetch_download "$3" "$4" "$5"; }) 5>"$S/making/download.lock" && find_download || return 1
  downloaded_volume=$2:$1/$download_name.$download_format
  [ "$1" = import ] || return 0
  if [ "$download_format" = qcow2 ]; then
    download_bytes=$((0x$(print_bytes "$download_base.qcow2" 24 8)))
  else
    download_bytes=$(wc -c <"$download_base.raw")
  fi
  download_gib=$(((download_bytes + 1073741823) / 1073741824))
  [ "$download_gib" -gt "$6" ] || return 0
  echo "the image needs $download_gib GiB, but the disk has only $6 GiB: write  disk: ${download_gib}GiB  or more under \"create\""
  return 1
}

# Sets download_format. Fails if the storage does not have the file.
find_download() {
  for download_format in $download_formats; do
    [ ! -f "$download_base.$download_format" ] || return 0
  done
  return 1
}

# $1 algorithm, $2 checksum, $3 URL. Runs in a subshell. The temporary files have the node's name, because other nodes may share the storage.
fetch_download() {
  IFS=. read -r download_node _ <"$R/etc/hostname"
  download_part=$download_base.$download_node.part
  trap 'rm -f "$download_part" "$download_part.unpacked" "$download_part.failed" "$creation_files.download"' EXIT
  trap 'exit 1' HUP INT TERM
  rm -f "$download_part.failed"
  download_proxy=$(sed -n 's/^http_proxy: *//p' "$R/etc/pve/datacenter.cfg" 2>/dev/null)
  [ -z "$download_proxy" ] || export http_proxy="$download_proxy" https_proxy="$download_proxy"
  # verb_made reports the progress from this file, which keeps it out of the job's error message.
  wget --progress=dot:giga --no-hsts --tries 3 --timeout $((60 * timeout_factor)) -O "$download_part" -- "$3" >"$creation_files.download" 2>&1 || {
    echo "the download failed and left no file: $(grep -v -e '^$' -e '^Giving up' "$creation_files.download" | tail -n 1) ($3)"
    return 1
  }
  rm -f "$creation_files.download"
  download_sum=$("$1sum" <"$download_part") || return
  [ "${download_sum%% *}" = "$2" ] || {
    echo "the download has the wrong checksum and was removed: its $1 is ${download_sum%% *}, but the lab expects $2 ($3)"
    return 1
  }
  unpack_download && detect_download_format && sync "$download_part" && mv -f "$download_part" "$download_base.$download_format"
}

# Replaces download_part with its content if it is compressed. The result is sparse, because a raw image is mostly zeros.
unpack_download() {
  case $(print_bytes "$download_part" 0 6) in
  fd377a585a00) download_unpacker=xz ;;
  1f8b08*) download_unpacker=gzip ;;
  28b52ffd* | 5?2a4d18*) download_unpacker=zstd ;;
  425a68*) download_unpacker=bzip2 ;;
  *) return 0 ;;
  esac
  # gzip exits 2 for data after the end of the stream, which OpenWrt's images have.
  { "$download_unpacker" -dc <"$download_part" || [ "$download_unpacker $?" = 'gzip 2' ] || : >"$download_part.failed"; } |
    dd of="$download_part.unpacked" bs=64K iflag=fullblock conv=sparse status=none &&
    [ ! -e "$download_part.failed" ] && mv -f "$download_part.unpacked" "$download_part" && return
  echo "$download_unpacker could not unpack the download, which was removed"
  return 1
}

# Sets download_format from the content of download_part, because names mislead: Ubuntu's .img is qcow2. The offsets are those of QEMU's qcow2 specification.
detect_download_format() {
  download_format=raw download_problem=
  download_head=$(print_bytes "$download_part" 0 8)
  case $download_head in
  514649fb*)
    download_format=qcow2
    # QEMU would copy a backing file or an external data file from the node into the guest's disk.
    case $download_head:$(print_bytes "$download_part" 79 1) in *03:?[4567cdef]) download_problem='it refers to an external data file' ;; esac
    [ "$(print_bytes "$download_part" 8 8)" = 0000000000000000 ] || download_problem='it refers to a backing file'
    ;;
  '') download_problem='it is empty' ;;
  504b0304* | 377abcaf*) download_problem='it is a zip or 7z archive' ;;
  4b444d56* | 23204469736b* | 7668647866696c65 | 636f6e6563746978 | 3c3c3c20*) download_problem='it is a VMDK, VHD or VDI image; use the qcow2 or raw one' ;;
  esac
  [ "$(print_bytes "$download_part" 257 5)" != 7573746172 ] || download_problem='it is a tar or OVA archive'
  case $download_formats:$download_format in
  iso:raw) download_format=iso ;;
  iso:*) download_problem='it is a disk image; use "image" instead of "iso"' ;;
  esac
  [ -n "$download_problem" ] || return 0
  echo "the download cannot be used and was removed, because $download_problem"
  return 1
}

# $1 file, $2 offset, $3 count. Prints the bytes in hexadecimal.
print_bytes() {
  od -An -v -tx1 -j "$2" -N "$3" "$1" 2>/dev/null | tr -d ' \n'
}
