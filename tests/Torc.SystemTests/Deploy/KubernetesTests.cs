using System.Globalization;
using System.Net;
using System.Text.Json;
using System.Text.RegularExpressions;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Pages;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;
using Torc.Tests.Services.Scaling;

namespace Torc.SystemTests.Deploy;

/// <summary>
/// Tests the manifests in <c>deploy/kubernetes</c> without Kubernetes. Nodes start with the same arguments as in a pod,
/// but on loopback addresses.
/// </summary>
public sealed class KubernetesTests : IDisposable
{
    private const int Pods = 3;
    private const string Folder = "deploy/kubernetes";
    private readonly TemporaryDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [SystemFact]
    public void Selectors_ports_and_references_match_across_the_manifests()
    {
        Manifests manifests = Manifests.Render(Folder);
        JsonElement set = manifests.One("StatefulSet").GetProperty("spec"),
            pod = set.GetProperty("template").GetProperty("spec"), container = pod.GetProperty("containers")[0];
        JsonElement peers = manifests.One("Service", set.GetProperty("serviceName").GetString()).GetProperty("spec"),
            clients = manifests.One("Service", "torc").GetProperty("spec");
        JsonElement budget = manifests.One("PodDisruptionBudget").GetProperty("spec");
        string labels = set.GetProperty("template").GetProperty("metadata").GetProperty("labels").GetRawText();

        new[] { peers, clients }.Select(static service => service.GetProperty("selector").GetRawText()).ShouldAllBe(selector => selector == labels);
        new[] { set, budget }.Select(static one => one.GetProperty("selector").GetProperty("matchLabels").GetRawText())
            .ShouldAllBe(selector => selector == labels);
        Ports(peers, "port").Concat(Ports(clients, "port")).ShouldBeSubsetOf(Ports(container, "containerPort"));
        pod.GetProperty("volumes")[0].GetProperty("configMap").GetProperty("name").GetString()
            .ShouldBe(manifests.One("ConfigMap").GetProperty("metadata").GetProperty("name").GetString());
        set.GetProperty("podManagementPolicy").GetString().ShouldBe("Parallel");
        peers.GetProperty("publishNotReadyAddresses").GetBoolean().ShouldBeTrue();
        budget.GetProperty("maxUnavailable").GetInt32().ShouldBe(1);
        container.GetProperty("readinessProbe").GetProperty("httpGet").GetProperty("path").GetString().ShouldBe("/readyz");
        using var terminal = new PageTerminal();
        terminal.Alias(Folder, Checkout.Sub(Folder));
        terminal.Verify("kubernetes.md", "kubectl kustomize", varies: @"(?<=torc-settings-)\w{10}");
    }

    /// <summary>
    /// The chart needs copies of the shared files, because neither Helm nor Kustomize reads files outside its own
    /// folder.
    /// </summary>
    [SystemTheory]
    [InlineData("deploy/prometheus/alerts.yml")]
    [InlineData("deploy/kubernetes/start.sh")]
    public void The_chart_has_a_current_copy(string original) =>
        File.ReadAllText(Checkout.Sub($"deploy/helm/torc/files/{Path.GetFileName(original)}"))
            .ShouldBe(File.ReadAllText(Checkout.Sub(original)), $"run: cp {original} deploy/helm/torc/files/");

    [SystemTheory]
    [InlineData("", 250, "3000/25")]
    [InlineData("maxmemory-policy = allkeys-lru\n# maxmemory = 1gb", 4000, "3000/")]
    [InlineData("MaxMemory 1gb\nprocessor-budget-percent=70", 250, "/")]
    [InlineData("cpu-budget-percent = 70", 250, "3000/")]
    public void A_pod_derives_the_limits_that_its_settings_do_not_specify(string settings, int milliCpus, string limits) =>
        Start("torc-0", settings, milliCpus, "echo $TORC_MAXMEMORY/$TORC_PROCESSOR_BUDGET_PERCENT").ShouldBe([limits]);

    [SystemTheory]
    [InlineData("", "0.0.0.0 -::*")]
    [InlineData("bind = ::", "unset")]
    public void The_image_does_not_limit_a_pod_to_IPv4(string settings, string variable) =>
        Start("torc-0", settings, 1000, "echo \"${TORC_BIND-unset}\"").ShouldBe([variable]);

    /// <summary>Kustomize rewrites names, so only the rendered objects show what a cluster would get.</summary>
    [SystemFact]
    public void The_rendered_Role_lets_the_pods_scale_their_own_StatefulSet_and_no_more()
    {
        Manifests manifests = Manifests.Render("deploy/kubernetes-autoscale");
        JsonElement set = manifests.One("StatefulSet"), role = manifests.One("Role");
        JsonElement binding = manifests.One("RoleBinding");
        JsonElement pod = set.GetProperty("spec").GetProperty("template").GetProperty("spec");
        JsonElement[] rules = [.. role.GetProperty("rules").EnumerateArray()];

        IEnumerable<string> granted =
            from rule in rules
            from resource in Texts(rule, "resources")
            from verb in Texts(rule, "verbs")
            select $"{verb} {resource}";
        granted.ShouldBe(AutoscalePermissions.All, ignoreOrder: true);
        rules.Where(static rule => Texts(rule, "apiGroups").Contains("apps"))
            .Select(static rule => Texts(rule, "resourceNames").Single()).ShouldBe([NameOf(set), NameOf(set)]);
        pod.GetProperty("containers")[0].GetProperty("env").EnumerateArray()
            .Single(static variable => variable.GetProperty("name").ValueEquals("TORC_AUTOSCALE_STATEFUL_SET"))
            .GetProperty("value").GetString().ShouldBe(NameOf(set));

        string account = NameOf(manifests.One("ServiceAccount"));
        pod.GetProperty("serviceAccountName").GetString().ShouldBe(account);
        binding.GetProperty("subjects")[0].GetProperty("name").GetString().ShouldBe(account);
        binding.GetProperty("roleRef").GetProperty("name").GetString().ShouldBe(NameOf(role));
        pod.GetProperty("volumes")[0].GetProperty("configMap").GetProperty("name").GetString()
            .ShouldBe(NameOf(manifests.One("ConfigMap")));
        set.GetProperty("spec").TryGetProperty("replicas", out _).ShouldBeFalse("an apply would undo the scaling");
    }

    /// <summary>By default, Kubernetes starts each pod of a StatefulSet only after the previous pod is ready.</summary>
    [SystemFact]
    public void The_nodes_form_a_cluster_even_if_their_pods_start_one_at_a_time()
    {
        Manifests manifests = Manifests.Render(Folder);
        JsonElement set = manifests.One("StatefulSet").GetProperty("spec");
        JsonElement container = set.GetProperty("template").GetProperty("spec").GetProperty("containers")[0];
        string configuration = manifests.One("ConfigMap").GetProperty("data").GetProperty("torc.conf").GetString()!;
        string file = Path.Combine(_directory.Path, "torc.conf");
        File.WriteAllText(file, configuration);
        int[] ports = [.. Enumerable.Range(0, Pods).Select(static _ => FreePorts.Take(TorcCluster.PortsPerNode))];

        set.GetProperty("replicas").GetInt32().ShouldBe(Pods);
        ArgumentsOf("torc-3").ShouldContain("--seeds");
        TorcNode[] nodes = [.. ports.Select((port, pod) => new TorcNode(
            pod, port, _directory.Sub($"node-{pod}"),
            [
                .. ArgumentsOf($"torc-{pod}").Skip(1).Select(argument => OnLoopback(argument, ports)),
                "--config", file, "--bind=127.0.0.1",
            ]))];
        try
        {
            foreach (TorcNode node in nodes)
            {
                Directory.CreateDirectory(Path.Combine(node.Directory, "lost+found")); // as in a new volume
                node.Start();
                Wait.Until($"node {node.Id} to let the next one start",
                    () => node.TryGet("/startz") is (HttpStatusCode.OK, _), null, () => node.Process.Errors);
                if (node.Id == 0)
                    node.TryGet("/readyz").ShouldNotBeNull().Item1.ShouldBe(HttpStatusCode.ServiceUnavailable);
            }
            foreach (TorcNode node in nodes)
                node.WaitUntilReady();
            using RespClient client = nodes[0].Connect();
            client.Text("SET", "pod", "1").ShouldBe("OK");
            foreach (string probe in new[] { "readinessProbe", "livenessProbe" })
                nodes[1].Get(container.GetProperty(probe).GetProperty("httpGet").GetProperty("path").GetString()!).ShouldNotBeEmpty();
        }
        finally
        {
            Array.ForEach(nodes, static node => node.Dispose());
        }
    }

    private static string NameOf(JsonElement one) => one.GetProperty("metadata").GetProperty("name").GetString()!;

    private static IEnumerable<string> Texts(JsonElement owner, string field) =>
        owner.GetProperty(field).EnumerateArray().Select(static text => text.GetString()!);

    private static IEnumerable<int> Ports(JsonElement owner, string field) =>
        owner.GetProperty("ports").EnumerateArray().Select(port => port.GetProperty(field).GetInt32());

    /// <summary>The arguments that the pod's script gives to <c>torc</c>.</summary>
    private string[] ArgumentsOf(string pod) => Start(pod, "", 1000, "printf '%s\\n' \"$@\"");

    /// <summary>Runs the pod's script with a shell command in place of <c>torc</c>, and returns its lines.</summary>
    private string[] Start(string pod, string settings, int milliCpus, string command)
    {
        string folder = Directory.CreateDirectory(_directory.Sub("bin")).FullName;
        File.WriteAllText($"{folder}/torc", $"#!/bin/sh\n{command}\n");
        File.WriteAllText($"{folder}/torc.conf", settings);
        Tool.Run("chmod", "+x", $"{folder}/torc").ShouldSucceed();
        return Tool.Run(
                "env", "-i", $"POD_NAME={pod}", "POD_NAMESPACE=default", $"FIRST_PODS={Pods}", "POD_MEMORY_BYTES=4000",
                $"POD_MILLICPUS={milliCpus}", $"TORC_CONFIG={folder}/torc.conf", $"PATH={folder}:/usr/bin:/bin",
                "TORC_BIND=0.0.0.0", "sh", Checkout.Sub($"{Folder}/start.sh"))
            .ShouldSucceed().Output.Split('\n', StringSplitOptions.RemoveEmptyEntries);
    }

    private static string OnLoopback(string argument, int[] ports)
    {
        string local = argument;
        for (int pod = 0; pod < ports.Length; pod++)
            local = local.Replace($"torc-{pod}.torc-peers.default.svc:7379",
                string.Create(CultureInfo.InvariantCulture, $"127.0.0.1:{ports[pod] + 1}"), StringComparison.Ordinal);
        return Regex.Replace(local, @"^torc-\d\.torc-peers\.default\.svc$", "127.0.0.1");
    }
}
