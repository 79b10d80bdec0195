using System.Text.RegularExpressions;
using StackExchange.Redis;
using Torc.SystemTests.Clients.Matrix;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;

namespace Torc.SystemTests.Pages;

/// <summary>
/// Runs the Python and Node.js examples of docs/guides/clients.md, and connects with its .NET connection string.
/// Each client increments a counter before and after its node is killed.
/// </summary>
[Trait(Nightly.Trait, Nightly.Migration)]
public sealed class ClientPageTests
{
    /// <summary>
    /// Code appended to the Python example. For each input line, it increments a counter and prints it.
    /// </summary>
    private const string PythonDriver = """
        import sys
        for _ in sys.stdin:
            print(write_once("INCR", "python"), flush=True)
        """;

    /// <summary>
    /// Code appended to the Node.js example. It increments a counter with each input line as the request ID, and prints
    /// the reply or error.
    /// </summary>
    private const string NodeDriver = """
        require("node:readline").createInterface({ input: process.stdin }).on("line", async (id) =>
          console.log(await torc.call("TORC.REQUEST", id, "INCR", "node").catch(String)));
        """;

    [SystemFact]
    public void The_examples_continue_on_another_node_and_count_each_request_once()
    {
        int firstPort = FreePorts.Take(3);
        using var cluster = TorcCluster.Start(3, id => [$"--sentinel-port={firstPort + id}"]);
        using var python = new ScriptClient([Tool.Python, "-c", Example("python", firstPort) + PythonDriver]);
        using var node = new ScriptClient(
            ["env", "NODE_PATH=node/node_modules", "node", "-e", Example("js", firstPort) + NodeDriver]);
        using var dotnet = ConnectionMultiplexer.Connect(Example("csharp", firstPort).Split('"')[1]);
        IDatabase database = dotnet.GetDatabase();

        IncrementWithEachClient("1");
        string endpoint = $"{database.IdentifyEndpoint("dotnet")}";
        cluster.Nodes.Single(member => endpoint.EndsWith($":{member.Port}", StringComparison.Ordinal)).Kill();
        IncrementWithEachClient("2");

        // The surviving nodes recognize the requests that the killed node has answered.
        node.Ask("1", Wait.Timeout).ShouldBe("1");
        database.Execute("TORC.REQUEST", "1", "INCR", "dotnet").ToString().ShouldBe("1");

        // The expected count also serves as the request ID.
        void IncrementWithEachClient(string count)
        {
            python.Ask(count, Wait.Timeout).ShouldBe(count);
            Wait.UntilHolds(() => node.Ask(count, Wait.Timeout).ShouldBe(count));
            Wait.UntilHolds(() => Should.NotThrow(() => database.Execute("TORC.REQUEST", count, "INCR", "dotnet"))
                .ToString().ShouldBe(count));
        }
    }

    /// <summary>Returns the page's code in a language, with the hosts db1 to db3 replaced by local ports.</summary>
    private static string Example(string language, int firstPort)
    {
        string page = File.ReadAllText(Checkout.Sub("docs/guides/clients.md"));
        string code = Regex.Match(page, $"(?s)```{language}\n(.*?)```").Groups[1].Value;
        var address = new Regex(@"db([123])(\D+)26379");
        address.Count(code).ShouldBe(3, $"the {language} example must name three Sentinels");
        return address.Replace(
            code, found => $"127.0.0.1{found.Groups[2]}{firstPort + int.Parse(found.Groups[1].Value) - 1}");
    }
}
