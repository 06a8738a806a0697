/** File paths on the hosts. Most are the locations that Debian's packages expect. */

export const prometheusConfigPath = '/etc/prometheus/prometheus.yml'
export const alertRulesPath = '/etc/prometheus/quorate.rules.yml'
/** Stored next to the rules, but not read by Prometheus. */
export const alertRuleTestsPath = '/etc/prometheus/quorate.rules.test.yml'
export const alertmanagerConfigPath = '/etc/prometheus/alertmanager.yml'
/**
 * The list of metrics to collect, and the script that collects them. Both are under /etc, so that pre-deployment checks
 * can see their staged versions.
 */
export const factsConfigPath = '/etc/quorate/facts'
export const factsScriptPath = '/etc/quorate/facts.sh'
/** The script writes its results here. Debian's node exporter reads every *.prom file in this directory. */
export const textfileDirectory = '/var/lib/prometheus/node-exporter'
export const factsOutputPath = `${textfileDirectory}/quorate.prom`
