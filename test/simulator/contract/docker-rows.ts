/**
 * What Docker 26.1 and Compose 2.26 print. The rows run in order, on the test double and on the real programs. They
 * need the image "box:1" with BusyBox's sleep, and must not be able to reach a registry.
 */

/** A shell command, its exit code, and its whole output. `P` in the output stands for the project's name. */
type DockerRow = readonly [command: string, exit: number, output: RegExp]

const composeFile = `services:
  web:
    image: box:1
    command: [/bin/sleep, '999']
    stop_grace_period: 0s
    restart: unless-stopped
    environment: { LEVEL: '\${LEVEL:-1}' }
    ports: ['127.0.0.1:18480:80']
    volumes: ['./conf:/conf:ro']
  db:
    image: box:1
    command: [/bin/sleep, '999']
    stop_grace_period: 0s
    volumes: ['data:/data', /cache]
  debug:
    image: box:1
    profiles: [debug]
volumes:
  data:
`

const up = 'docker compose up --detach --no-build --pull never >/dev/null 2>&1'
const inspect = (format: string, service: string) => `docker container inspect --format '${format}' $P-${service}-1`
const ofProject = '--filter label=com.docker.compose.project=$P'
const listIds = `docker ps --all ${ofProject} --format '{{.Names}} {{.ID}}' | sort`
const listReplaced = (change: string) => `${listIds} >ids; ${change}; ${listIds} | comm -13 ids - | cut -d ' ' -f 1`

const updatedComposeFile = `services:
  db:
    image: $P/db:1
    command: [/bin/sleep, '999']
    stop_grace_period: 0s
    restart: always
    volumes: ['backed:/backed', /cache]
volumes:
  backed: { driver_opts: { type: none, o: bind, device: $PWD/backed } }
`

const imageId = (image: string) => `docker image inspect --format '{{.Id}}' -- ${image}`
const cacheVolume = inspect('{{range .Mounts}}{{if eq .Destination "/cache"}}{{.Name}}{{end}}{{end}}', 'db')
const recreate = 'up --no-start --no-build --pull never --force-recreate >/dev/null 2>&1'

/** What an update, its rollback and the pruning of images rely on. */
const updateRows: readonly DockerRow[] = [
  ["docker info --format '{{.DockerRootDir}}'", 0, /^\S*\/var\/lib\/docker$/],
  [`${imageId('box:1')} | tee box`, 0, /^sha256:\w{64}$/],
  [`docker tag $(cat box) $P/db:1; ${imageId('$P/db:1')} | cmp - box; ${imageId('$(cat box)')} | cmp - box`, 0, /^$/],
  ["docker image inspect --format '{{range .RepoTags}}{{println .}}{{end}}' box:1 | sort", 0, /^box:1\nP\/db:1$/],
  ['docker tag box:1 $P/db@$(cat box)', 1, /^refusing to create a tag with a digest reference$/],
  ['docker image rm -- $(cat box)', 1, /^Error response from daemon: conflict: .* in multiple repositories$/],
  ['docker image rm -- $P/db:none', 1, /^Error response from daemon: No such image: P\/db:none$/],
  [`mkdir backed; cat >compose.yaml <<END\n${updatedComposeFile}END\n${up}; ${cacheVolume} | tee cache`, 0, /^\w{64}$/],
  [
    `${inspect('{{$c := .}}{{range .Mounts}}{{index $c.Config.Labels "com.docker.compose.project"}}{{"\\t"}}{{.Type}} {{.Source}}{{println}}{{end}}', 'db')} | grep backed`,
    0,
    /^P\tvolume \S*\/var\/lib\/docker\/volumes\/P_backed\/_data$/,
  ],
  [
    `docker volume inspect --format '{{.Driver}} {{index .Options "o"}} {{index .Options "device"}} {{len .Options}}' \${P}_backed`,
    0,
    /^local bind \/\S+\/P\/backed 3$/,
  ],
  [
    `docker volume inspect --format '{{.Driver}} {{len .Options}} {{index .Labels "com.docker.compose.project"}}:{{index .Options "type"}}.' $(cat cache)`,
    0,
    /^local 0 :\.$/,
  ],
  [
    `echo "services: { db: { image: '$(cat box)' } }" >old.yaml; docker compose -f compose.yaml -f old.yaml ${recreate}
    ${inspect('{{.State.Status}} {{.Config.Image}}', 'db')}; ${cacheVolume} | cmp - cache`,
    0,
    /^created sha256:\w{64}$/,
  ],
  [`${listReplaced(up)}; ${cacheVolume} | cmp - cache`, 0, /^P-db-1$/],
  [
    `sed 's|/cache|backed:/cache|' compose.yaml >named.yaml; docker compose -f named.yaml ${recreate}
    docker compose ${recreate}; ${cacheVolume}`,
    0,
    /^P_backed$/,
  ],
  [
    `echo "services: { db: { volumes: [{ type: volume, source: old, target: /cache }] } }" >old.yaml
    echo "volumes: { old: { name: '$(cat cache)', external: true } }" >>old.yaml
    docker compose -f compose.yaml -f old.yaml ${recreate}; ${up}; ${cacheVolume} | cmp - cache`,
    0,
    /^$/,
  ],
  ['docker image rm -- $P/db:1', 0, /^Untagged: P\/db:1$/],
  [inspect('{{.Config.Image}} {{.State.Status}}', 'db'), 0, /^P\/db:1 running$/],
  ['docker image rm -- box:1', 1, /^Error response from daemon: conflict: unable to remove repository reference /],
  [
    `docker tag box:1 $P/db:1; sed -i 's|, /cache||' compose.yaml; docker compose ${recreate}
    ${cacheVolume}; docker volume ls -q | grep -cf cache`,
    0,
    /^1$/,
  ],
  [
    `docker compose down --volumes >/dev/null 2>&1; docker image rm $P/db:1 >/dev/null
    docker volume rm $(cat cache) >/dev/null; docker volume ls -q ${ofProject}; ls -d backed`,
    0,
    /^backed$/,
  ],
]

const rows: readonly DockerRow[] = [
  ['docker compose version --short', 0, /^2\.26\.\S+$/],
  [`cat >compose.yaml <<'END'\n${composeFile}END\ndocker compose config --services | sort`, 0, /^db\nweb$/],
  ["docker image inspect --format '{{.Os}}' -- box:1", 0, /^linux$/],
  ["docker image inspect --format '{{.Os}}' -- box:none", 1, /^Error response from daemon: No such image: box:none$/],
  [`${up}; docker ps ${ofProject} --format '{{.Names}} {{.State}}' | sort`, 0, /^P-db-1 running\nP-web-1 running$/],
  [`docker ps --quiet --no-trunc ${ofProject} --filter label=com.docker.compose.oneoff=False`, 0, /^\w{64}\n\w{64}$/],
  [
    inspect('{{.State.ExitCode}} {{with .State.Health}}{{.Status}}{{else}}none{{end}} {{.RestartCount}}', 'web'),
    0,
    /^0 none 0$/,
  ],
  [inspect('{{.State.StartedAt}} {{.Image}}', 'web'), 0, /^[\d-]{10}T[\d:]{8}\.\d+Z sha256:\w{64}$/],
  [inspect('{{or .HostConfig.RestartPolicy.Name "no"}} {{len .HostConfig.PortBindings}}', 'db'), 0, /^no 0$/],
  [
    inspect('{{json .Name}} {{json .HostConfig.PortBindings}}', 'web'),
    0,
    /^"\/P-web-1" \{"80\/tcp":\[\{"HostIp":"127\.0\.0\.1","HostPort":"18480"\}\]\}$/,
  ],
  [inspect('{{json .HostConfig.PortBindings}} {{json (index .Config.Labels "none")}}', 'db'), 0, /^\{\} ""$/],
  [inspect('{{index .Config.Labels "com.docker.compose.project.config_files"}}', 'db'), 0, /^\/\S+\/P\/compose\.yaml$/],
  [
    `${inspect('{{range .Mounts}}{{.Type}} {{.Source}} {{.RW}}{{end}}', 'web')}; ls -d conf`,
    0,
    /^bind \/\S+\/P\/conf false\nconf$/,
  ],
  [
    `${inspect('{{range .Mounts}}{{.Destination}} {{or .Name .Source}}{{println}}{{end}}', 'db')} | sort`,
    0,
    /^\/cache [\da-f]{64}\n\/data P_data$/,
  ],
  [
    `docker volume inspect --format '{{.Mountpoint}} {{json (index .Options "device")}} {{index .Labels "com.docker.compose.volume"}}' \${P}_data`,
    0,
    /\/var\/lib\/docker\/volumes\/P_data\/_data "" data$/,
  ],
  [`docker network ls ${ofProject} --format '{{.Name}} {{.Label "com.docker.compose.project"}}'`, 0, /^P_default P$/],
  [listReplaced(`echo new >conf/file; ${up}`), 0, /^$/],
  [listReplaced(`echo LEVEL=2 >.env; ${up}`), 0, /^P-web-1$/],
  [
    `${inspect('{{json .Mounts}}', 'db')} | grep -Eo '[0-9a-f]{64}' | sort -u >anonymous
    ${listReplaced('docker compose up --no-start --pull never --force-recreate db >/dev/null 2>&1')}
    ${inspect('{{.State.Status}}', 'db')}; ${inspect('{{json .Mounts}}', 'db')} | grep -cf anonymous`,
    0,
    /^P-db-1\ncreated\n1$/,
  ],
  ['docker rm $P-web-1', 1, /^Error response from daemon: cannot remove container "\/P-web-1": container is running/],
  ['docker network rm ${P}_default', 1, /^Error response from daemon: /],
  [`docker compose stop web 2>/dev/null; ${inspect('{{.State.Status}}', 'web')}`, 0, /^exited$/],
  ['docker update --restart no $P-web-1 && docker rename $P-web-1 $P-kept-1', 0, /^P-web-1$/],
  [inspect('{{.HostConfig.RestartPolicy.Name}}', 'kept'), 0, /^no$/],
  [inspect('{{.Name}}', 'web'), 1, /^Error response from daemon: No such container: P-web-1$/],
  [
    `echo 'networks: { default: { name: none-such, external: true } }' >>compose.yaml; docker compose up -d --pull never`,
    1,
    /^Error response from daemon: network none-such not found$/,
  ],
  [
    `cd /; docker compose --project-name $P down >/dev/null 2>&1; docker ps -aq ${ofProject}; docker volume ls -q ${ofProject}`,
    0,
    /^P_data$/,
  ],
  ['docker volume rm ${P}_data $(cat anonymous) | wc -l', 0, /^2$/],
  ...updateRows,
]

/** Runs a script in a root shell. The output includes standard error. */
type Shell = (script: string) => Promise<{ readonly exit: number | null; readonly output: string }>

/** Describes each row that does not hold. The rows work in a new folder for `project` inside `parent`. */
export async function findDockerDifferences(run: Shell, parent: string, project: string): Promise<readonly string[]> {
  const differences: string[] = []
  for (const [command, exit, output] of rows) {
    const result = await run(`exec 2>&1; P=${project}; mkdir -p ${parent}/$P; cd ${parent}/$P\n${command}`)
    const printed = result.output.trim().replaceAll(project, 'P')
    if (result.exit !== exit || !output.test(printed))
      differences.push(`${command}\nexited with ${result.exit}: ${printed}`)
  }
  return differences
}
