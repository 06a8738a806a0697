tags:
  small: { memory: 1GiB }
  large: { memory: 8GiB }
