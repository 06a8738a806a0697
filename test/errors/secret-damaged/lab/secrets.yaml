tinc: ENC[AES256_GCM,data:aR98afnNal9N61
