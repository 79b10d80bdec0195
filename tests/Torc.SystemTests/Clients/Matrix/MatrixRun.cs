using System.Diagnostics;
using System.Globalization;

namespace Torc.SystemTests.Clients.Matrix;

/// <summary>
/// Runs all client libraries of the compatibility matrix against the same servers. A wrong answer is recorded and the
/// other clients continue, so that one run reports every problem.
/// </summary>
internal sealed class MatrixRun : IDisposable
{
    private const string Load = "load"; // the check that a cluster client sends commands to a newly added node

    // On two cores, more clients would spend their time limit waiting for each other's CPU time.
    private const int ClientsAtOnce = 5;

    // The number of a client's commands that must reach a newly added node. The write and read checks send 600 commands
    // in total, so a client that uses all four nodes sends well over 100 to each.
    private const int CommandsMin = 30;
    private static readonly TimeSpan StartLimit = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan LoadLimit = TimeSpan.FromSeconds(10);
    private readonly IMatrixServers _servers;
    private readonly MatrixList _list = MatrixList.Read();
    private readonly List<MatrixMember> _members = [];
    private readonly List<string> _problems = [];
    private readonly List<(TimeSpan Time, string Line)> _answers = [];

    /// <summary>
    /// Starts all clients, and verifies that each rejects an unknown check name. This ensures that a client cannot
    /// silently skip a check that it does not implement.
    /// </summary>
    internal MatrixRun(IMatrixServers servers)
    {
        _servers = servers;
        foreach (ClientLibrary library in _list.Clients)
        {
            foreach (string mode in library.Modes)
                _members.Add(new MatrixMember(library, mode, _list,
                    ClientFactory(library, mode, string.Create(CultureInfo.InvariantCulture, $"own{_members.Count}"))));
        }
        string[] answers = Task.WhenAll(_members.Select(static member => member.HelloAsync()))
            .WaitAsync(StartLimit).GetAwaiter().GetResult();
        answers.ShouldAllBe(static answer => answer == "no such check");
    }

    /// <summary>Descriptions of the wrong answers.</summary>
    internal IReadOnlyList<string> Problems => _problems;

    /// <summary>The five slowest answers, for the test output.</summary>
    internal IEnumerable<string> Slowest =>
        _answers.OrderByDescending(static answer => answer.Time).Take(5).Select(static answer => answer.Line);

    /// <summary>The clients that had known crashes, for the test output.</summary>
    internal IEnumerable<string> Crashed => _members.Where(static member => member.Crashes > 0)
        .Select(static member => $"{member.Name}: known crashes: {member.Crashes}");

    internal void RunChecks(string situation)
    {
        Situation checks = _list.Situations.Single(one => one.Name == situation);
        foreach (string check in checks.Checks)
        {
            MatrixMember[] asked = [.. _members.Where(member => !member.HasFailed && !(check == Load && member.IsPlain))];
            // The load check runs one client at a time, because the node does not count commands per client.
            MatrixAnswer[] answers = check == Load
                ? [.. asked.Select(AskForLoad)]
                : AskTogether(asked, check, checks.Again);
            for (int index = 0; index < asked.Length; index++)
                RecordAnswer(situation, asked[index], answers[index]);
        }
    }

    public void Dispose()
    {
        foreach (MatrixMember member in _members)
            member.Dispose();
    }

    private Func<IMatrixClient> ClientFactory(ClientLibrary library, string mode, string prefix)
    {
        int[] ports = [.. _servers.PortsFor(mode)];
        return () => library.Command is null
            ? new StackExchangeClient(mode, prefix, ports)
            : new ScriptClient(library.Command,
                [mode, prefix, .. ports.Select(static port => port.ToString(CultureInfo.InvariantCulture))]);
    }

    private static MatrixAnswer[] AskTogether(MatrixMember[] members, string check, bool retry)
    {
        var answers = new MatrixAnswer[members.Length];
        Parallel.ForAsync(
            0, members.Length, new ParallelOptions { MaxDegreeOfParallelism = ClientsAtOnce },
            async (index, _) => answers[index] = await members[index].AskAsync(check, retry)).GetAwaiter().GetResult();
        return answers;
    }

    /// <summary>Writes and reads until the new node receives a fair share of the client's commands.</summary>
    private MatrixAnswer AskForLoad(MatrixMember member)
    {
        var elapsed = Stopwatch.StartNew();
        while (elapsed.Elapsed < LoadLimit)
        {
            long before = _servers.NewNodeCommandCount();
            foreach (string check in (string[])["write", "read"])
            {
                MatrixAnswer answer = member.AskAsync(check, retry: true).GetAwaiter().GetResult();
                if (!member.IsRight(answer))
                    return answer with { Check = Load, Text = $"{check}: {answer.Text}" };
            }
            if (_servers.NewNodeCommandCount() - before >= CommandsMin)
                return new MatrixAnswer(Load, "yes", elapsed.Elapsed);
        }
        return new MatrixAnswer(Load, "no", elapsed.Elapsed);
    }

    private void RecordAnswer(string situation, MatrixMember member, MatrixAnswer answer)
    {
        string line = string.Create(CultureInfo.InvariantCulture,
            $"{situation}: {member.Name}: {answer.Check}: {answer.Text} ({answer.Time.TotalSeconds:0.0} s)");
        _answers.Add((answer.Time, line));
        if (!member.IsRight(answer))
            _problems.Add(line);
    }
}
