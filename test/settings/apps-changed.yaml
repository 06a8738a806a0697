# The same with another value for each setting, except those for which the schema gives one.
services/apps.yaml:
  shop:
    hosts: [box1, box2]
    path: /srv/store
    project: market
    secrets: [DB_PASSWORD, API_KEY]
    initial: [users.ini]
    save: ['web:/cache']
    directories: [/root, { path: files, owner: '1001:1001', mode: '0700' }]
    probe: [{ title: It exists, run: [test, -d, /etc], exit: [0, 1], stdout: ^\s*$, stderrNot: fault }]
