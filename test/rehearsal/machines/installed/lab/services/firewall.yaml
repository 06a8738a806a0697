hosts: [n1]
forwards:
  git: { hosts: [n1, n3], tcp: [2222], guest: wiki, port: 22 }
