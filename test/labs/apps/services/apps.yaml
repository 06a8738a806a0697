proxy: { hosts: [docker] }
notes:
  hosts: [docker]
  path: /srv/team-notes
  secrets: [DB_PASSWORD]
  initial: [config/]
  directories: [{ path: data, owner: '1000:1000' }]
