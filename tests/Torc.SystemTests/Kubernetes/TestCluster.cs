using System.Text.RegularExpressions;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;

namespace Torc.SystemTests.Kubernetes;

/// <summary>
/// A Kubernetes cluster for one test (see <c>cluster/main.py</c>), and the shell of an operator who follows
/// <c>docs/operations/kubernetes.md</c> on it.
/// </summary>
internal sealed class TestCluster : IDisposable
{
    private const int Keys = 50;
    private const int LogLinesShown = 12;
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromMinutes(6);
    private readonly TemporaryDirectory _directory = new();
    private readonly TorcProcess _process;

    /// <summary>Starts the cluster, and creates the namespace and the Secret.</summary>
    internal TestCluster()
    {
        string script = Checkout.Sub("tests/Torc.SystemTests/Kubernetes/cluster/main.py");
        _ = Tool.Find("kube-apiserver");
        _process = TorcProcess.StartProgram("env", _directory.Path,
            $"PATH={Tool.SearchPath}", Tool.Python, "-B", script, _directory.Path, AppContext.BaseDirectory);
        try
        {
            Wait.Until("the control plane", () => _process.HasExited || _process.Output.Length > 0, WaitTimeout);
            _process.HasExited.ShouldBeFalse(_process.Errors);
            Run($"cp -r '{Checkout.Sub("deploy")}' .");
            FollowGuide("Installing");
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    public void Dispose()
    {
        _process.Dispose();
        _directory.Dispose();
    }

    /// <summary>Writes <c>my-values.yaml</c>.</summary>
    internal void WriteValues(string values) =>
        File.WriteAllText(_directory.Sub("my-values.yaml"), $"image: {{repository: registry.example/torc}}\n{values}");

    internal void Install(string values)
    {
        WriteValues(values);
        FollowGuide("Installing", block: 1);
    }

    /// <summary>Raises the chart's replica count by one, and admits the new pod.</summary>
    internal void Grow(int pods)
    {
        Run($"helm upgrade torc deploy/helm/torc --values my-values.yaml --set replicas={pods}");
        Await("the new pod to join", () => Try("kubectl exec torc-0 -- torc join").ExitCode == 0);
        AwaitReady(pods);
    }

    /// <summary>Runs one <c>sh</c> block of a section of the guide, as it is written there.</summary>
    internal string FollowGuide(string heading, int block = 0)
    {
        string page = File.ReadAllText(Checkout.Sub("docs/operations/kubernetes.md"));
        string section = Regex.Match(page, $@"(?ms)^#+ {heading}\n.*?(?=^##|\z)").Value;
        return Run(Regex.Matches(section, "(?ms)^```sh\n(.*?)^```")[block].Groups[1].Value);
    }

    internal string Run(string script)
    {
        ToolResult result = Try(script);
        if (result.ExitCode != 0)
            Assert.Fail($"{script}\n{result.Output}{result.Errors}\n{Describe()}");
        return result.Output.Trim();
    }

    internal ToolResult Try(string script) => Tool.RunWithin(2 * WaitTimeout, "", "env",
    [
        "-C", _directory.Path, $"PATH={_directory.Sub("bin")}:{Tool.SearchPath}", "KUBECONFIG=/dev/null",
        "bash", "-e", "-o", "pipefail", "-c", script,
    ]);

    /// <summary>A field of an object, or an empty string if the object does not exist.</summary>
    internal string Get(string name, string path) =>
        Run($"kubectl get {name} --ignore-not-found -o jsonpath='{{{path}}}'");

    internal string Uid(string name) => Get(name, ".metadata.uid");

    /// <summary>
    /// Deletes pods, and waits until they are gone or replaced. The wait of <c>kubectl delete</c> can hang when a pod
    /// is immediately replaced by one with the same name.
    /// </summary>
    internal void DeletePods(params string[] names)
    {
        string[] uids = [.. names.Select(name => Uid($"pod/{name}"))];
        Run($"kubectl delete pod {string.Join(' ', names)} --wait=false");
        Await("the pods to be deleted", () => !Get("pods", ".items[*].metadata.uid").Split(' ').Intersect(uids).Any());
    }

    internal string MachineOf(int pod) => Get($"pod/torc-{pod}", ".spec.nodeName");

    internal string Command(int pod, string words) => Run($"{Client(pod)} -e {words}");

    internal string Setting(int pod, string name) => Command(pod, $"config get {name}").Split('\n')[^1];

    /// <summary>The output of all pods that have had a name that matches the pattern.</summary>
    internal string Logs(string pattern = "torc-*") =>
        string.Concat(Directory.GetFiles(_directory.Sub("logs"), pattern).Select(File.ReadAllText));

    internal void WriteKeys() =>
        Run($"seq 0 {Keys - 1} | sed 's/.*/set key& &/' | {Client(0)}").Split('\n').ShouldAllBe(reply => reply == "OK");

    internal void ShouldHaveKeys(int pod = 0) =>
        Run($"seq 0 {Keys - 1} | sed 's/^/get key/' | {Client(pod)}")
            .ShouldBe(string.Join('\n', Enumerable.Range(0, Keys)));

    internal void AwaitReady(int pods) => Await($"{pods} ready pods", () =>
        Get("pods", ".items[*].status.conditions[?(@.type==\"Ready\")].status").Split(' ')
            .Count(static status => status == "True") == pods);

    internal void Await(string what, Func<bool> condition) => Wait.Until(what, () =>
    {
        _process.HasExited.ShouldBeFalse(_process.Errors);
        Thread.Sleep(TimeSpan.FromSeconds(1)); // Poll slowly, because each check starts a process.
        return condition();
    }, WaitTimeout, Describe);

    /// <summary>A redis-cli for a pod's node. It starts much faster than <c>torc cli</c>.</summary>
    private static string Client(int pod) =>
        $"kubectl exec torc-{pod} -- sh -c 'REDISCLI_AUTH=$TORC_REQUIREPASS exec redis-cli "
        + "${TORC_TLS_MODE:+--tls --cacert $TORC_TLS_CA_CERT_FILE} \"$@\"' sh";

    private string Describe() => _process.Errors + Try(
        "kubectl get statefulset,pdb,pods,pvc -o wide; kubectl get events --field-selector type=Warning; "
        + $"tail -n {LogLinesShown} logs/torc-*").Output;
}
