#!/bin/sh
# A test double for the QMP command "backup", which needs Proxmox's QEMU. vzdump then copies the disks of a stopped VM beside
# its configuration, and calls the test double for vma as it does for a VM without disks.
cat >>/usr/share/perl5/PVE/VZDump/QemuServer.pm <<'END'

{
    no warnings 'redefine';
    my $archive = \&archive_vma;
    *archive_vma = sub {
        my ($self, $task, $vmid, @rest) = @_;
        for my $disk (@{ $task->{disks} }) {
            die "this test double cannot copy the disks of a running VM\n" if PVE::QemuServer::check_running($vmid);
            my $copy = "$task->{tmpdir}/$disk->{qmdevice}";
            $self->cmd(['qemu-img', 'convert', '-f', $disk->{format}, '-O', 'raw', $disk->{path}, $copy]);
        }
        local $task->{disks} = [];
        return $archive->($self, $task, $vmid, @rest);
    };
}

1;
END
