routers: { main: { network: inner, id: 10, priorities: { n1: 250, n3: 200 } } }
