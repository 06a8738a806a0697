# Other values for the settings that only visitors.yaml has.
services/zerotier.yaml: { router: { network: lan, address: 172.25.8.2 } }
