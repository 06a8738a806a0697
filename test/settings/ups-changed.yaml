# The same with another value for each setting.
services/ups.yaml:
  {
    host: n2,
    driver: usbhid-ups,
    port: /dev/ttyS1,
    options: { offdelay: 120 },
    network: lan,
    feeds: [n1],
    batteryTime: 2h,
  }
