# Other values for the settings that only visitors.yaml has.
services/zerotier.yaml: { router: { network: lan, follows: back, address: 172.25.8.2 } }
