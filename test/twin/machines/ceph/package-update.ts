/**
 * Returns a shell script that packs installed Ceph packages again with a higher revision, and adds them to the archive
 * of `sampleArchiveScript`. Installing them replaces the programs of the running daemons, as a real update does.
 */
export const publishCephUpdateScript = (packages: readonly string[]) => String.raw`cd /srv/archive
for name in ${packages.join(' ')}; do
  mkdir -p $name/DEBIAN
  dpkg -L $name | tar -c --no-recursion --ignore-failed-read -T - 2>/dev/null | tar -x -C $name
  dpkg -s $name | sed -E '/^(Status|Conffiles):|^ \//d; s/^Version: .*/&+update/' >$name/DEBIAN/control
  for file in conffiles postinst prerm postrm; do
    test ! -e /var/lib/dpkg/info/$name.$file || cp /var/lib/dpkg/info/$name.$file $name/DEBIAN/$file
  done
  dpkg-deb -Znone --build $name $name.deb
  {
    echo
    dpkg-deb -f $name.deb
    printf 'Filename: ./%s\nSize: %s\nSHA256: %s\n' $name.deb $(stat -c %s $name.deb) $(sha256sum <$name.deb | cut -d' ' -f1)
  } >>dists/local/pve-sample/binary-$(dpkg --print-architecture)/Packages
done`
