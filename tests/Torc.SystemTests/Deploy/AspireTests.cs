using System.Text.Json;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;

namespace Torc.SystemTests.Deploy;

/// <summary>
/// Runs <c>samples/Aspire</c> under Aspire's orchestrator. The orchestrator has to be downloaded, so the test needs
/// <c>TORC_NIGHTLY=1</c>.
/// </summary>
[Trait(Nightly.Trait, Nightly.Packaging)]
public sealed class AspireTests : IDisposable
{
    private static readonly string AppHost = Checkout.Sub("samples/Aspire/AppHost");
    private static readonly TimeSpan StartTimeout = TimeSpan.FromMinutes(5);
    private readonly TemporaryDirectory _root = new();

    public void Dispose() => _root.Dispose();

    [SystemFact]
    public void The_sample_keeps_its_counter_across_runs_and_publishes_Torc_as_a_container()
    {
        Assert.SkipUnless(Environment.GetEnvironmentVariable("TORC_NIGHTLY") == "1", "SKIPPED, NOT TESTED: the sample for Aspire runs with TORC_NIGHTLY=1");
        Tool.Compile("build", AppHost, "-c", "Release").ShouldSucceed();
        // PATH contains only these programs, so that Aspire does not find a container engine.
        foreach (string program in (string[])["dotnet", "dirname"])
            File.CreateSymbolicLink(Path.Combine(Directory.CreateDirectory(_root.Sub("bin")).FullName, program), Tool.Find(program));

        Visit().ShouldBe("Visit 1\n");
        Visit().ShouldBe("Visit 2\n");

        using TorcProcess publishing = Start("--operation", "publish", "--publisher", "manifest", "--output-path", _root.Sub("manifest.json"));
        publishing.WaitForExit(StartTimeout).ShouldBe(0, publishing.Output + publishing.Errors);
        JsonElement store = JsonDocument.Parse(File.ReadAllText(_root.Sub("manifest.json"))).RootElement.GetProperty("resources").GetProperty("store");
        File.ReadAllText(Checkout.Sub("deploy/container/Dockerfile")).ShouldContain($" -t {store.GetProperty("image").GetString()} ");
        store.GetProperty("connectionString").GetString().ShouldBe("{store.bindings.tcp.host}:{store.bindings.tcp.port},password={store-password.value}");
        store.GetProperty("env").GetProperty("TORC_REQUIREPASS").GetString().ShouldBe("{store-password.value}");
        store.GetProperty("env").GetProperty("TORC_STORAGE").GetString().ShouldBe("log");
        store.GetProperty("volumes")[0].GetProperty("target").GetString().ShouldBe("/data");
    }

    /// <summary>Runs the application for one request.</summary>
    private string Visit()
    {
        int port = FreePorts.Take();
        using TorcProcess host = Start($"--Port={port}", $"--Data={_root.Sub("data")}");
        try
        {
            ToolResult Get(string path) => Tool.Run("curl", "--silent", "--noproxy", "*", "--max-time", "20", $"http://localhost:{port}{path}");
            Wait.Until("the counter to reach its store", () => host.HasExited || Get("/health").Output == "Healthy", StartTimeout, () => host.Output + host.Errors);
            host.HasExited.ShouldBeFalse(host.Output + host.Errors);
            return Get("/").ShouldSucceed().Output;
        }
        finally
        {
            if (!host.HasExited)
                host.Stop(StartTimeout);
        }
    }

    private TorcProcess Start(params string[] arguments) => TorcProcess.StartProgram("env", AppHost,
    [
        $"PATH={_root.Sub("bin")}", "ASPIRE_VERSION_CHECK_DISABLED=true", "ASPIRE_DASHBOARD_TELEMETRY_OPTOUT=true", "ASPIRE_ALLOW_UNSECURED_TRANSPORT=true",
        .. ((string[])["ASPNETCORE_URLS", "ASPIRE_DASHBOARD_OTLP_ENDPOINT_URL", "ASPIRE_RESOURCE_SERVICE_ENDPOINT_URL"])
        .Select(static name => $"{name}=http://localhost:{FreePorts.Take()}"),
        "dotnet", "bin/Release/net10.0/AppHost.dll", .. arguments,
    ]);
}
