/** The packages in which Debian 13 and Ubuntu have the Docker client and Compose 2. Both have the daemon in docker.io. */
export function listDockerPackages(os: string | undefined): readonly string[] {
  return os === 'ubuntu' ? ['docker.io', 'docker-compose-v2'] : ['docker.io', 'docker-cli', 'docker-compose']
}
