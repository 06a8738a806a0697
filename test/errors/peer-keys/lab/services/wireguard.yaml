peers:
  laptop:
    publicKey: AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA
    reach: [dns1]
  phone: { privateKey: notARealKeyButItMustNotBeShown=, reach: [dns1] }
