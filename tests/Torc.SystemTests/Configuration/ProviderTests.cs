using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Primitives;
using Microsoft.FeatureManagement;
using Torc.Extensions;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Configuration;

/// <summary>
/// Tests the configuration provider of Torc.Extensions against real nodes, both in this process and in the sample
/// application.
/// </summary>
public sealed class ProviderTests
{
    [SystemFact]
    public async Task Configuration_follows_key_changes_and_keeps_its_values_while_no_node_answers()
    {
        using TorcCluster cluster = TorcCluster.Start(1);
        Write(cluster[0], ["SET", "shop:Page", "\uFEFF{\"Size\": 10, \"Sort\": [\"name\", null], /* why */ }"],
            ["SET", "shop:Page:Size", "25"], ["HSET", "shop:Mail", "Host", "hub"],
            ["SET", "shop:Format", "{Level} {Message}"], ["RPUSH", "shop:Hosts", "a", "b"],
            ["JSON.SET", "shop:Limits", "$", """{"On":true}"""], ["XADD", "shop:Log", "*", "a", "b"],
            ["SET", "flags:Half", """{"EnabledFor":[{"Name":"Percentage","Parameters":{"Value":100}}]}"""],
            ["ACL", "SETUSER", "shop", "on", ">secret", "~shop:*", "~flags:*", "+torc.watch", "+@connection"]);
        string connection = $"127.0.0.1:{FreePorts.Take()},127.0.0.1:{cluster[0].Port},user=shop,password=secret";
        using var configuration = new ConfigurationManager();
        configuration.AddTorc(connection, "shop:", UseLongStartTimeout).AddTorcFeatureFlags(connection, "flags:", UseLongStartTimeout);
        IServiceCollection services = new ServiceCollection().AddSingleton<IConfiguration>(configuration).AddLogging();
        services.AddFeatureManagement();
        await using ServiceProvider program = services.AddHealthChecks().AddTorc().Services.BuildServiceProvider();
        HealthStatus Health() => program.GetRequiredService<HealthCheckService>().CheckHealthAsync().Result.Status;
        bool IsOn(string flag) => program.GetRequiredService<IFeatureManager>().IsEnabledAsync(flag).Result;
        using IDisposable faulty = ChangeToken.OnChange(((IConfiguration)configuration).GetReloadToken,
            static () => throw new InvalidOperationException("a listener's own fault"));

        string.Join(' ', configuration.AsEnumerable()
            .Where(static pair => pair.Value is not null && !pair.Key.StartsWith("Feature", StringComparison.Ordinal))
            .Select(static pair => $"{pair.Key}={pair.Value}").Order(StringComparer.Ordinal))
            .ShouldBe("Format={Level} {Message} Hosts:0=a Hosts:1=b Limits:On=True Mail:Host=hub Page:Size=25 Page:Sort:0=name");
        (IsOn("Half"), IsOn("Sale"), Health()).ShouldBe((true, false, HealthStatus.Healthy));
        Write(cluster[0], ["SET", "flags:Sale", "true"], ["DEL", "shop:Page:Size"]);
        Wait.Until("the changes", () => IsOn("Sale") && configuration["page:size"] == "10");

        cluster[0].StopCleanly();
        Wait.Until("the health check notices", () => Health() == HealthStatus.Degraded);
        (IsOn("Sale"), configuration["Mail:Host"]).ShouldBe((true, "hub"));
        cluster[0].Restart();
        Write(cluster[0], ["DEL", "shop:Mail", "flags:Sale"]);
        Wait.Until("the deletes", () => !IsOn("Sale") && configuration["Mail:Host"] is null && Health() == HealthStatus.Healthy);
    }

    [SystemFact]
    public void Without_a_node_a_start_fails_unless_the_source_is_optional()
    {
        using TorcCluster cluster = TorcCluster.Prepare(1);
        IConfigurationRoot Build(bool isOptional) =>
            new ConfigurationBuilder().AddTorc($"127.0.0.1:{cluster[0].Port}", "shop:",
                source => (source.Optional, source.StartTimeout) = (isOptional, TimeSpan.FromMilliseconds(300)))
                .Build();

        Should.Throw<InvalidOperationException>(() => Build(isOptional: false)).Message.ShouldContain("Start a node, or set Optional");
        using var configuration = (ConfigurationRoot)Build(isOptional: true);
        cluster.StartAll();
        cluster.WaitUntilReady();
        Write(cluster[0], ["SET", "shop:Late", "yes"]);

        Wait.Until("the value", () => configuration["Late"] == "yes");
    }

    [SystemFact]
    public void The_sample_turns_its_flag_on_while_it_runs()
    {
        using TorcCluster cluster = TorcCluster.Start(1);
        using var web = new HttpClient(new SocketsHttpHandler { UseProxy = false }) { BaseAddress = new Uri($"http://127.0.0.1:{FreePorts.Take()}") };
        using TorcProcess sample = TorcProcess.StartProgram(
            "dotnet", AppContext.BaseDirectory,
            Checkout.Sub(
                $"samples/Flags/bin/{new DirectoryInfo(AppContext.BaseDirectory).Parent!.Name}/net10.0/Flags.dll"),
            $"--urls={web.BaseAddress}", $"--ConnectionStrings:torc=127.0.0.1:{cluster[0].Port}");
        Wait.Until("the sample listens", () => sample.Output.Contains("Now listening", StringComparison.Ordinal), details: () => sample.Errors);
        string Get(string path) => web.GetStringAsync(path).Result;

        (Get("/"), Get("/health")).ShouldBe(("Welcome. Prices are as usual.\n", "Healthy"));
        Write(cluster[0], ["SET", "flags:Sale", "true"]);

        Wait.Until("the flag is on", () => Get("/") == "Welcome. Everything is half price.\n");
    }

    internal static void UseLongStartTimeout(TorcConfigurationSource source) => source.StartTimeout = Wait.Timeout;

    private static void Write(TorcNode node, params string[][] commands)
    {
        node.WaitUntilReady();
        using RespClient client = node.Connect();
        Array.ForEach(commands, command => client.Call(command).IsError.ShouldBeFalse(command[0]));
    }
}
