using Spectre.Console;
using Torc.Cli.Terminal;
using Torc.Protocols.Resp;

namespace Torc.Cli.Client;

/// <summary>
/// Runs a failover, which declares a data center lost, or a failback, which adds it again. Shows the plan, asks for
/// confirmation, and displays the progress. If the change has already started, the command only displays its progress.
/// </summary>
internal sealed class DataCenterChange(NodeConnection node, string name, CancellationToken cancelled)
{
    private readonly ClusterChange _change = new(node, cancelled);

    internal bool IsPlanOnly { get; init; }

    internal bool IsConfirmed { get; init; }

    internal async Task FailOver(bool isForced)
    {
        string[] arguments = isForced ? ["FAILOVER", name, "FORCE"] : ["FAILOVER", name];
        string[] effects =
        [
            $"The nodes marked as gone are removed permanently, and any that return from {name} refuse clients.",
            "The surviving replicas merge their data, and then form quorums and elect voters among themselves.",
            $"Writes that only {name} has, such as its latest writes at LOCAL_QUORUM, are lost.",
            $"If {name} is only cut off, it keeps serving local levels until it reconnects, so keep clients away.",
        ];
        RespValue status = Status();
        string? state = FailoverStateIn(status);
        if (status["changing"]!.Integer != 0 && state != "merging")
            effects = [.. effects, "The cluster change that is in progress is canceled."];
        if (state == "lost" || (state == "merging" && !(isForced && HasSurvivorDown(status))))
            Screen.Console.WriteLine($"Data center {name} is already declared lost.");
        else
            await Start(arguments, effects, $"Declare data center {name} lost? This cannot be undone.");
        if (IsPlanOnly)
            return;
        await _change.Watch();
        Screen.Console.WriteLine($"The cluster runs without {name}. To add it again, start its nodes with empty data "
            + $"directories, and run 'torc failback {name}'.");
    }

    internal async Task FailBack()
    {
        string[] effects =
        [
            $"Data center {name} gets its former number of replicas. Send clients there only after the copying ends.",
        ];
        if (FailoverStateIn(Status()) == "returned")
            Screen.Console.WriteLine($"Data center {name} has already been added again.");
        else
            await Start(["FAILBACK", name], effects, $"Add data center {name} again?");
        if (IsPlanOnly)
            return;
        await _change.Watch();
        if (FailoverStateIn(Status()) == "unfinished")
            throw new RefusedException($"the failback was canceled. Keep clients away from {name}, and run it again.");
    }

    internal async Task Forget()
    {
        string[] effects = [$"The survivors stop contacting the old nodes of {name}, which stay fenced."];
        if (FailoverStateIn(Status()) != "forgotten")
            await Start(["FAILBACK", name, "FORGET"], effects, $"Stop waiting for data center {name}?");
        if (!IsPlanOnly)
            Screen.Console.WriteLine($"The cluster no longer waits for data center {name}.");
    }

    private static bool HasSurvivorDown(RespValue status) =>
        status["nodes"]!.Items.Any(static member => member.Items[2].Text != "gone" && member.Items[3].Text == "down");

    /// <summary>The parts of a plan that the operator agrees to. The estimated bytes change with every write.</summary>
    private static IEnumerable<string> TermsOf(RespValue plan) => plan["nodes"]!.Items
        .Select(static member => $"{member.Items[1].Text} {member.Items[2].Text}")
        .Concat(plan["warnings"]!.Items.Select(static warning => warning.Text));

    private RespValue Status() => node.Call(["TORC.CLUSTER", "STATUS"]);

    private RespValue Plan(string[] arguments) => node.Call(["TORC.CLUSTER", "PLAN", .. arguments]);

    private string? FailoverStateIn(RespValue status) =>
        status["failovers"]?.Items.FirstOrDefault(entry => entry.Items[0].Text == name)?.Items[1].Text;

    private async Task Start(string[] arguments, string[] effects, string question)
    {
        RespValue plan = Plan(arguments);
        ClusterChange.Print(plan);
        foreach (string effect in effects)
            Screen.Console.WriteLine(effect);
        if (IsPlanOnly)
            return;
        if (!IsConfirmed)
        {
            await Confirm(question);
            if (!TermsOf(Plan(arguments)).SequenceEqual(TermsOf(plan)))
                throw new RefusedException("the plan is out of date, so nothing was changed. Run the command again.");
        }
        await _change.SubmitQuietly(arguments);
    }

    private async Task Confirm(string question)
    {
        Console.Write($"{question} [y/N] ");
        string? answer = await Task.Run(Console.ReadLine, CancellationToken.None).WaitAsync(cancelled);
        if (Console.IsInputRedirected)
            Console.WriteLine();
        if (answer?.Trim().ToUpperInvariant() is not ("Y" or "YES"))
            throw new RefusedException("nothing was changed. To confirm, answer 'yes' or use --yes.");
    }
}
