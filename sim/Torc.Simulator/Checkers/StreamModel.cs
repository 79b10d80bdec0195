using System.Globalization;

namespace Torc.Simulator.Checkers;

/// <summary>
/// A sequential model of a stream with one consumer group: IDs only increase, no entry is lost, and the group delivers
/// each entry to exactly one consumer. The state is a text form of the XINFO STREAM FULL reply, or null if the key does
/// not exist.
/// </summary>
internal static class StreamModel
{
    private const int EntriesPerRead = 2;
    private const string Zero = "0-0";

    /// <param name="LastId">The highest ID that the stream has generated.</param>
    /// <param name="Entries">The entries, as space-separated <c>id=operation</c> pairs.</param>
    /// <param name="DeliveredId">The ID of the last entry that the group delivered, or null if there is no group.</param>
    /// <param name="Pending">The pending entries, as space-separated <c>id@consumer</c> pairs.</param>
    public sealed record State(string LastId, string Entries, string? DeliveredId, string Pending)
    {
        public static State Parse(string text)
        {
            string[] parts = text.Split('|');
            return new State(parts[0], parts[1], parts[2].Length == 0 ? null : parts[2], parts[3]);
        }

        public override string ToString() => $"{LastId}|{Entries}|{DeliveredId}|{Pending}";
    }

    public static bool Supports(string command) => command[0] == 'X';

    /// <summary>Applies a command, and returns its reply as text (null for nil) and the next state.</summary>
    /// <param name="command">The command, without its key.</param>
    /// <param name="state">The state before the command.</param>
    /// <param name="actualReply">
    /// The recorded reply, if known. The model can validate a clock-based ID, but cannot predict it.
    /// </param>
    public static (string? Answer, string? Next) Run(string command, string? state, string? actualReply)
    {
        string[] words = command.Split(' ');
        State before = state is null ? new State(Zero, "", null, "") : State.Parse(state);
        switch (words[0])
        {
            case "XADD":
                string? id = words[1] == "*" ? actualReply
                    : before.LastId == Zero ? "1-0"
                    : string.Create(CultureInfo.InvariantCulture, $"1-{Parse(before.LastId).Number + 1}");
                bool grows = id is not null && Parse(id).CompareTo(Parse(before.LastId)) > 0;
                return grows
                    ? (id, (before with { LastId = id!, Entries = Join(before.Entries, $"{id}={words[2]}") }).ToString())
                    : ("an id above " + before.LastId, state);
            case "XDEL":
                string left = Without(before.Entries, words[1] + "=");
                return (left == before.Entries ? "0" : "1", state is null ? null : (before with { Entries = left }).ToString());
            case "XGROUP":
                return before.DeliveredId is null ? ("OK", (before with { DeliveredId = Zero }).ToString()) : ("BUSYGROUP", state);
            case "XACK":
                string pending = Without(before.Pending, words[1] + "@");
                return (pending == before.Pending ? "0" : "1", state is null ? null : (before with { Pending = pending }).ToString());
            case "XREADGROUP":
                return before.DeliveredId is null ? ("NOGROUP", state) : Deliver(before, words[1]);
            default:
                throw new ArgumentException($"no model for {command}", nameof(command));
        }
    }

    /// <summary>
    /// Fills in the entry ID of each unanswered XADD from the replies that contain its entry. An XADD whose entry no
    /// client saw is treated as having no effect.
    /// </summary>
    public static void InferMissingIds(IReadOnlyList<Operation> operations)
    {
        Operation[] unanswered = [.. operations.Where(static operation =>
            operation is
            {
                Kind: OperationKind.ChangeElement,
                Answer: null,
                Outcome: OperationOutcome.Unknown or OperationOutcome.Pending
            }
            && operation.Value!.StartsWith("XADD * ", StringComparison.Ordinal))];
        if (unanswered.Length == 0)
            return;
        var ids = new Dictionary<string, string>();
        foreach (string entry in operations.SelectMany(static operation => SeenBy(operation).Split(' ', '|')))
        {
            int mark = entry.IndexOf('=');
            if (mark > 0)
                ids[entry[(mark + 1)..]] = entry[..mark];
        }
        foreach (Operation operation in unanswered)
            operation.Answer = ids.GetValueOrDefault(operation.Value!.Split(' ')[2]);
    }

    private static string SeenBy(Operation operation) => (operation.Kind == OperationKind.Read ? operation.Value : operation.Answer) ?? "";

    private static (string? Answer, string? Next) Deliver(State before, string consumer)
    {
        (long Ms, long Number) delivered = Parse(before.DeliveredId!);
        string[] taken = [.. Words(before.Entries).Where(entry => Parse(IdOf(entry)).CompareTo(delivered) > 0).Take(EntriesPerRead)];
        if (taken.Length == 0)
            return (null, before.ToString());
        State after = before with
        {
            DeliveredId = IdOf(taken[^1]),
            Pending = Join(before.Pending, string.Join(' ', taken.Select(entry => $"{IdOf(entry)}@{consumer}")))
        };
        return (string.Join(' ', taken), after.ToString());
    }

    private static string IdOf(string entry) => entry[..entry.IndexOf('=')];

    private static (long Ms, long Number) Parse(string id)
    {
        string[] parts = id.Split('-');
        return (long.Parse(parts[0], CultureInfo.InvariantCulture), long.Parse(parts[1], CultureInfo.InvariantCulture));
    }

    private static string[] Words(string text) => text.Split(' ', StringSplitOptions.RemoveEmptyEntries);

    private static string Join(string words, string more) => words.Length == 0 ? more : $"{words} {more}";

    private static string Without(string words, string prefix) =>
        string.Join(' ', Words(words).Where(word => !word.StartsWith(prefix, StringComparison.Ordinal)));
}
