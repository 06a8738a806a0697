# Asks a VM's guest agent through QEMU's socket, because qm needs over a second to start. The protocol is that of qemu-ga-ref(7).

# $1 VMID, $2 a command of the agent, $3 the shell command for guest-exec. Prints the result in JSON, or the shell command's output. The caller asks qm if this
# fails. The agent belongs to the guest, so its time and the size of its reply are limited.
# shellcheck disable=SC2016 # Perl's own variables
ask_agent() {
  agent_socket=${QUORATE_ROOT-}/run/qemu-server/$1.qga
  shift
  [ -S "$agent_socket" ] && timeout -k 1 $((5 * ${timeout_factor:-1})) perl -MIO::Socket::UNIX -MJSON::PP -MMIME::Base64 -e '
    my ($path, $command, $shell_command) = @ARGV;
    alarm 2 * ($ENV{timeout_factor} || 1);
    my $agent = IO::Socket::UNIX->new($path) or exit 1;
    my $unread = "";
    sub send_command { my ($name, %arguments) = @_; print $agent encode_json({ execute => $name, arguments => \%arguments }), "\n" }
    sub read_line {
      until ($unread =~ /\n/) { length $unread < 1e6 && sysread($agent, $unread, 65536, length $unread) or exit 1 }
      $unread =~ s/(.*)\n//;
      return $1;
    }
    sub call { send_command(@_); return decode_json(read_line())->{return} // exit 1 }

    # Replies to an earlier client may still arrive.
    my $id = int rand 1e9;
    send_command("guest-sync-delimited", id => $id);
    1 until read_line() =~ /\xff\{"return": *$id\}/;
    alarm 0;
    if ($command ne "guest-exec") { print encode_json(call($command)); exit }

    my $pid = call($command, path => "sh", arg => ["-c", $shell_command], "capture-output" => \1)->{pid};
    my $status;
    select(undef, undef, undef, 0.02) until ($status = call("guest-exec-status", pid => $pid))->{exited};
    print decode_base64($status->{"out-data"} // exit 1);' -- "$agent_socket" "$@" 2>/dev/null </dev/null
}
