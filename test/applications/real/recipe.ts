/** How the manual of release 0.3.0 ran a Compose project: an item of custom.yaml, for hosts that are called or tagged "docker". */
export const recipeComposePath = 'files/docker/opt/grafana/compose.yaml'

export const recipeFiles = {
  'services/custom.yaml': `grafana:
  hosts: [docker]
  layer: monitoring
  packages: [docker.io, docker-cli, docker-compose, curl]
  files:
    - /opt/grafana/compose.yaml
    - { path: /opt/grafana/secrets.env, secrets: [password] }
  check:
    - { title: the Compose file is valid, run: [docker, compose, -f, /opt/grafana/compose.yaml, config, --quiet] }
  onChange:
    - { unit: docker.service, do: enable }
    - { unit: docker.service, do: start }
    - { run: [docker, compose, -f, /opt/grafana/compose.yaml, up, --detach, --quiet-pull, --remove-orphans] }
  onRemove:
    - { run: [docker, compose, --project-name, grafana, down] }
  maxSeconds: 300
  probe:
    - { title: Grafana answers, run: [curl, -fsS, 'http://127.0.0.1:3000/api/health'], withinSeconds: 60 }
`,
  [recipeComposePath]: `name: grafana
services:
  grafana:
    image: grafana/grafana:12.1.0
    restart: unless-stopped
    ports: ['3000:3000']
    env_file: secrets.env
    volumes: ['data:/var/lib/grafana']
volumes:
  data:
`,
  'files/docker/opt/grafana/secrets.env.njk': "GF_SECURITY_ADMIN_PASSWORD='{{ secrets.password }}'\n",
}
