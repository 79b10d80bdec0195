using Spectre.Console;
using Torc.Cli.Terminal;
using Torc.Platform.Text;
using Torc.Protocols.Resp;

namespace Torc.Cli.Client;

/// <summary>
/// Runs a cluster change from the command line: prints its plan, waits until the cluster accepts it, and shows the
/// progress of partition moves.
/// </summary>
internal sealed class ClusterChange(NodeConnection node, CancellationToken cancelled)
{
    private const int PollMs = 200;
    private const int PollsBeforeNotice = 15;

    /// <summary>
    /// Set if the connected node has been removed from the cluster, and so can no longer report progress.
    /// </summary>
    private (long Node, string Why)? _removed;

    private bool _isFailingOver;

    private const string UnknownOutcomeHint =
        "The change may have been accepted, or may still be: check 'torc progress' and 'torc status' before you retry.";

    private string BackgroundHint => "The change continues in the background. Watch it with 'torc progress'"
        + (_isFailingOver ? "." : ", or stop it with 'torc cancel'.");

    /// <param name="change">The arguments of TORC.CLUSTER.</param>
    internal void ShowPlan(string[] change) => Print(node.Call(["TORC.CLUSTER", "PLAN", .. change]));

    /// <summary>Requests the change, prints its plan, and waits until it completes.</summary>
    internal async Task Run(string[] change)
    {
        await Submit(change, static plan =>
        {
            Print(plan);
            return plan["request"]!.Integer;
        });
        await Watch(removesNodes: change[0] is "LEAVE" or "REMOVE" or "REPLACE");
    }

    /// <summary>
    /// Requests a change and waits until it is accepted, without printing a plan or waiting for data to move.
    /// </summary>
    internal Task SubmitQuietly(string[] change) => Submit(change, static plan => plan["request"]!.Integer);

    /// <summary>Sets a database's conflict policy if one is given, and prints the current policy.</summary>
    internal void RunPolicy(string[] arguments, string? policy, bool isPlan)
    {
        if (arguments is not [string keyspace] || isPlan)
            throw new RefusedException(
                "a conflict policy cannot be combined with consistency levels or --plan. Use, for example: "
                    + "torc database --db 1 --policy linearizable");
        if (policy is not null)
            node.Call(["TORC.CLUSTER", "POLICY", keyspace, policy]);
        Screen.Console.WriteLine(
            $"Database {keyspace} has the conflict policy {node.Call(["TORC.CLUSTER", "POLICY", keyspace]).Text}.");
    }

    internal async Task Cancel()
    {
        await Submit(["CANCEL"], static request => request.Integer);
        Screen.Console.WriteLine(
            "Canceled. Partitions that have already moved stay on their new nodes; the others do not move.");
    }

    internal async Task RecoverVoters(string[] lost)
    {
        await Submit(["RECOVER-VOTERS", .. lost], static request => request.Integer);
        Screen.Console.WriteLine(
            "The cluster can make changes without those voters. Now remove them with 'torc remove'.");
    }

    /// <summary>Shows progress until no change is under way.</summary>
    /// <param name="removesNodes">
    /// Whether the change removes members, so that the removal of the connected node is not an error.
    /// </param>
    internal async Task Watch(bool removesNodes = false)
    {
        (bool isChanging, long left, _) = Status();
        long total = Math.Max(1, left);
        try
        {
            if (isChanging && !Console.IsErrorRedirected)
                await WatchOnTerminal(total);
            else
                await Follow(WaitReasonPrinter());
        }
        catch (OperationCanceledException)
        {
            Screen.Console.WriteLine($"Stopped watching. {BackgroundHint}");
            throw;
        }
        catch (IOException error)
        {
            throw new IOException($"{error.Message}. {BackgroundHint} You can use --node with any other node.", error);
        }
        if (_removed is not { } removed)
            Screen.Console.WriteLine("Done: no change is in progress.");
        else if (removesNodes)
            Screen.Console.WriteLine($"Done: node {removed.Node} left.");
        else
            throw new RefusedException(removed.Why);
    }

    private Task WatchOnTerminal(long total)
    {
        IAnsiConsole console = AnsiConsole.Create(new AnsiConsoleSettings { Out = new AnsiConsoleOutput(Console.Error) });
        return console.Progress().AutoClear(true)
            .Columns(new TaskDescriptionColumn { Alignment = Justify.Left }, new ProgressBarColumn(), new PercentageColumn())
            .StartAsync(async context =>
            {
                ProgressTask task = context.AddTask("moving", maxValue: total);
                await Follow((left, waitReasons) =>
                {
                    task.Value = total - Math.Min(left, total);
                    task.Description = Markup.Escape(
                        $"{Screen.FormatCount(left)} of {Screen.FormatCount(total)} partitions left to move"
                        + $"{(waitReasons.Length > 0 ? ". " : "")}{waitReasons}");
                });
            });
    }

    /// <summary>
    /// Returns a progress callback for use without a terminal. It prints the reason why the change is waiting, once
    /// that reason has persisted for several polls.
    /// </summary>
    private static Action<long, string> WaitReasonPrinter()
    {
        string last = "";
        int polls = 0;
        return (_, waitReasons) =>
        {
            polls = waitReasons == last ? polls + 1 : 0;
            last = waitReasons;
            if (polls == PollsBeforeNotice && waitReasons.Length > 0)
                Console.Error.WriteLine($"torc: {waitReasons}");
        };
    }

    private async Task Follow(Action<long, string> show)
    {
        while (true)
        {
            (bool isChanging, long left, string waitReasons) = Status();
            if (!isChanging)
                return;
            show(left, waitReasons);
            await Task.Delay(PollMs, cancelled);
        }
    }

    /// <summary>
    /// Returns whether a change is under way, the number of partitions left to move, and the reasons why it is waiting.
    /// </summary>
    private (bool IsChanging, long Left, string Waits) Status()
    {
        RespValue status = node.Call(["TORC.CLUSTER", "STATUS"]);
        string waitReasons = string.Join(' ', status["waits"]!.Items.Select(static wait => wait.Text));
        // A failover is "merging" while the surviving replicas exchange their data. "standing" is the membership status
        // of the connected node.
        _isFailingOver = status["failovers"]?.Items.Any(static entry => entry.Items[1].Text == "merging") == true;
        if (status["standing"]?.Text is "removed" or "lost")
            _removed = (status["self"]!.Integer, waitReasons);
        return (status["changing"]!.Integer != 0, status["moves-planned"]!.Integer + status["moves-begun"]!.Integer, waitReasons);
    }

    /// <summary>
    /// Submits a request and waits until the cluster accepts or rejects it. If the wait is interrupted, warns the user
    /// that the request may still take effect.
    /// </summary>
    private async Task Submit(string[] arguments, Func<RespValue, long> requestIdOf)
    {
        try
        {
            await AwaitDecision(requestIdOf(node.Call(["TORC.CLUSTER", .. arguments])));
        }
        catch (OperationCanceledException)
        {
            Screen.Console.WriteLine($"Stopped waiting. {UnknownOutcomeHint}");
            throw;
        }
        catch (IOException error)
        {
            throw new IOException($"{error.Message}. {UnknownOutcomeHint} You can use --node with any other node.", error);
        }
    }

    private async Task AwaitDecision(long request)
    {
        while (true)
        {
            RespValue outcome = node.Call(["TORC.CLUSTER", "REQUEST", $"{request}"]);
            switch (outcome.Items[0].Text)
            {
                case "decided":
                    return;
                case "refused":
                    throw new RefusedException(outcome.Items[1].Text);
            }
            await Task.Delay(PollMs, cancelled);
        }
    }

    internal static void Print(RespValue plan)
    {
        long toCopy = plan["copies"]!.Integer, replicas = plan["replicas"]!.Integer;
        Screen.Console.WriteLine(toCopy == 0
            ? "Plan: no data will be copied."
            : $"Plan: {Screen.FormatCount(toCopy)} of {Screen.FormatCount(replicas)} replicas will be copied "
                + $"({100.0 * toCopy / replicas:0.0} %), about {ByteSize.Format(plan["bytes"]!.Integer)}, in "
                + $"{Screen.FormatCount(plan["partitions"]!.Integer)} partitions.");
        if (plan["peers-before"] is { } before)
        {
            Screen.Console.WriteLine(plan["partitions"]!.Integer == 0
                ? $"The cluster is already balanced: a node has {before.Text} peers on average."
                : $"A node has {before.Text} peers on average, and will have {plan["peers-after"]!.Text}.");
        }
        Table table = Screen.Table("node", "peers", "state", "replicas now", "afterward", "to receive");
        foreach (RespValue node in plan["nodes"]!.Items)
        {
            table.AddRow(
                $"{node.Items[0].Integer}", Markup.Escape(node.Items[1].Text), node.Items[2].Text, Screen.FormatCount(node.Items[3].Integer),
                Screen.FormatCount(node.Items[4].Integer), Screen.FormatCount(node.Items[5].Integer));
        }
        Screen.Console.Write(table);
        foreach (RespValue warning in plan["warnings"]!.Items)
            Screen.Console.WriteLine($"Warning: {warning.Text}");
    }
}
