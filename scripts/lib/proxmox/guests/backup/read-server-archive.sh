# Prints one archive of a backup on Proxmox Backup Server, with the storage's password and key, as PBSPlugin.pm would (pve-storage 9.1.7).
# Arguments: "print" or "discard", the storage ID, the fingerprint of the server's certificate or nothing, the snapshot, the archive, and further options.
[ "$1" = print ] || exec >/dev/null
secrets=${QUORATE_ROOT-}/etc/pve/priv/storage/$2
PBS_PASSWORD=$(head -n 1 "$secrets.pw") || exit
export PBS_PASSWORD
[ -z "$3" ] || export PBS_FINGERPRINT="$3"
snapshot=$4 archive=$5
shift 5

# Without a mode, the client would use root's default key.
if [ -e "$secrets.enc" ]; then set -- "$@" --crypt-mode encrypt --keyfile "$secrets.enc"; else set -- "$@" --crypt-mode none; fi
exec proxmox-backup-client restore "$snapshot" "$archive" - "$@"
