using System.Text.RegularExpressions;
using StackExchange.Redis;
using Torc.SystemTests.Clients.Matrix;
using Torc.SystemTests.Harness;

namespace Torc.SystemTests.Pages;

/// <summary>
/// Starts the examples of docs/guides/clients.md. Each then runs the command that it is asked, given as words, and
/// answers with the reply, or with <c>error: </c> and the library's message.
/// </summary>
internal static class ClientExample
{
    /// <summary>Relative to <c>docs/operations</c>, where <see cref="PageTerminal"/> looks for pages.</summary>
    internal const string Page = "../guides/clients.md";

    /// <summary>Sends TORC.REQUEST through the page's own function, which chooses the ID, if the ID is "new".</summary>
    private const string PythonDriver = """
        import sys
        for words in map(str.split, sys.stdin):
            try:
                reply = write_once(*words[2:]) if words[1] == "new" else torc.execute_command(*words)
            except (redis.RedisError, redis.exceptions.RedisClusterException) as error:
                reply = f"error: {error}"
            print(reply, flush=True)
        """;

    private const string NodeDriver = """
        (async () => {
          EXAMPLE
          for await (const line of require("node:readline").createInterface({ input: process.stdin })) {
            const words = line.split(" ");
            const reply = torc.call ? torc.call(...words)
              : torc.masters ? torc.sendCommand(words[1], false, words) : torc.sendCommand(false, words);
            console.log(`${await reply.catch((error) => `error: ${error}`)}`);
          }
        })();
        """;

    private const string GoDriver = """
        package main

        import ("bufio"; "context"; "fmt"; "os"; "strings"; "time"; "github.com/redis/go-redis/v9")

        func main() {
            EXAMPLE
            for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
                var words []any
                for _, word := range strings.Fields(lines.Text()) {
                    words = append(words, word)
                }
                if reply, err := torc.Do(context.Background(), words...).Result(); err != nil {
                    fmt.Println("error:", err)
                } else {
                    fmt.Println(reply)
                }
            }
        }
        """;

    /// <summary>Where <c>.ci/setup</c> installs Go, go-redis and a newer redis-py than Debian has.</summary>
    internal static readonly string Installed = Path.Combine(
        Environment.GetFolderPath(Environment.SpecialFolder.UserProfile), ".cache/torc-clients");

    /// <summary>The libraries whose examples can be started, by their names on the page.</summary>
    internal static readonly string[] Libraries =
        ["redis-py", "ioredis", "node-redis", "StackExchange.Redis", "go-redis"];

    /// <summary>Starts a library's first example, which uses Sentinel or the client ports.</summary>
    /// <param name="library">The library's name on the page.</param>
    /// <param name="localPort">Maps a node's index and a port on the page to the loopback port to use instead.</param>
    /// <param name="directory">For the files of a compiled example.</param>
    internal static IMatrixClient Start(string library, Func<int, int, int> localPort, TemporaryDirectory directory)
    {
        string code = ExamplesFrom(library).First();
        var address = new Regex(@"db([123])(\D+)(2?6379)");
        address.Count(code).ShouldBe(3, $"the {library} example must name three nodes");
        code = address.Replace(code, found => $"127.0.0.1{found.Groups[2]}"
            + localPort(int.Parse(found.Groups[1].Value) - 1, int.Parse(found.Groups[3].Value)));
        return Run(library, code, directory);
    }

    /// <summary>Starts a library's cluster example, with 127.0.0.1 to 127.0.0.3 as the nodes.</summary>
    internal static IMatrixClient StartClusterClient(string library, int port, TemporaryDirectory directory)
    {
        string[] examples = [.. ExamplesFrom(library).Take(2)];
        string code = library switch
        {
            "StackExchange.Redis" => examples[0].Replace(":6379", ":16379", StringComparison.Ordinal),
            "redis-py" => examples[0] + examples[1],
            "ioredis" => examples[0].Split('\n')[0] + examples[1],
            _ => examples[1],
        };
        code.ShouldContain("16379", customMessage: $"the {library} example must use the cluster port");
        code = Regex.Replace(code, "db([123])", "127.0.0.$1").Replace("16379", $"{port}", StringComparison.Ordinal);
        return Run(library, code, directory);
    }

    /// <summary>Returns the reply, or fails the test if the call hangs.</summary>
    internal static string Ask(IMatrixClient client, string command) =>
        client.AskAsync(command).WaitAsync(Wait.Timeout).GetAwaiter().GetResult();

    private static IMatrixClient Run(string library, string code, TemporaryDirectory directory)
    {
        IMatrixClient client = library switch
        {
            "redis-py" => new ScriptClient([$"{Installed}/bin/python", "-c", code + PythonDriver]),
            "ioredis" or "node-redis" =>
                new ScriptClient(["env", "NODE_PATH=node/node_modules", "node", "-e", Insert(code, NodeDriver)]),
            "go-redis" => new ScriptClient([CompileGo(Insert(code, GoDriver), directory)]),
            "StackExchange.Redis" => new DotNetClient(ConnectionMultiplexer.Connect(code.Split('"')[1])),
            _ => throw new ArgumentException($"no driver for {library}", nameof(library)),
        };
        try
        {
            Wait.UntilHolds(() => Ask(client, "STRLEN missing").ShouldBe("0"));
            return client;
        }
        catch
        {
            client.Dispose();
            throw;
        }
    }

    /// <summary>Returns the page's code blocks, starting with the library's first.</summary>
    private static IEnumerable<string> ExamplesFrom(string library)
    {
        string page = File.ReadAllText(Checkout.Sub("docs/guides/clients.md"));
        string rest = page[page.IndexOf($"\nWith {library}", StringComparison.Ordinal)..];
        return Regex.Matches(rest, @"(?s)```\w+\n(.*?)```").Select(static block => block.Groups[1].Value);
    }

    private static string Insert(string code, string driver) =>
        driver.Replace("EXAMPLE", code, StringComparison.Ordinal);

    private static string CompileGo(string program, TemporaryDirectory directory)
    {
        string source = directory.Sub("example.go"), executable = directory.Sub("example");
        File.WriteAllText(source, program);
        Tool.RunWithin(TimeSpan.FromMinutes(10), "", "env",
        [
            "GO111MODULE=off", "GOTOOLCHAIN=local", "CGO_ENABLED=0", $"GOPATH={Installed}/gopath",
            $"{Installed}/bin/go", "build", "-o", executable, source,
        ]).ShouldSucceed();
        return executable;
    }

    private sealed class DotNetClient(ConnectionMultiplexer connection) : IMatrixClient
    {
        public async Task<string> AskAsync(string check)
        {
            string[] words = check.Split(' ');
            object[] arguments = [(RedisKey)words[1], .. words[2..]];
            try
            {
                return $"{await connection.GetDatabase().ExecuteAsync(words[0], arguments)}";
            }
            catch (Exception error) when (error is RedisException or RedisTimeoutException or ObjectDisposedException)
            {
                return $"error: {error.Message}";
            }
        }

        public void Dispose() => connection.Dispose();
    }
}
