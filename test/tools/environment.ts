/** Replaces all environment variables and the working directory of this process while `run` is running. */
export async function withEnvironment<Result>(
  variables: NodeJS.ProcessEnv,
  folder: string,
  run: () => Promise<Result>,
): Promise<Result> {
  const [before, here] = [{ ...process.env }, process.cwd()]
  const enter = (environment: NodeJS.ProcessEnv, cwd: string) => {
    for (const name of Object.keys(process.env)) Reflect.deleteProperty(process.env, name)
    Object.assign(process.env, environment)
    process.chdir(cwd)
  }
  enter(variables, folder)
  try {
    return await run()
  } finally {
    enter(before, here)
  }
}
