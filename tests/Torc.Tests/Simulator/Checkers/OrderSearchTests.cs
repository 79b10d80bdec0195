using System.Globalization;
using Torc.Base;
using Torc.Simulator.Checkers;

namespace Torc.Tests.Simulator.Checkers;

/// <summary>
/// Compares the linearizability search with a brute-force search over all orders, on short random histories.
/// </summary>
public class OrderSearchTests
{
    private const int Histories = 4_000;
    private const int OperationsMax = 7;
    private static readonly OperationKind[] Counter =
        [OperationKind.Read, OperationKind.Increment, OperationKind.Increment, OperationKind.WriteIfAbsent,
        OperationKind.ReadAndDelete];
    private static readonly OperationKind[] Text =
        [OperationKind.Read, OperationKind.Append, OperationKind.Append, OperationKind.WriteIfAbsent,
        OperationKind.ReadAndDelete, OperationKind.Write, OperationKind.Delete];

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Valid_histories_are_accepted_and_mutated_histories_match_the_brute_force_verdict(bool answeredFirst)
    {
        int accepted = 0, rejected = 0;
        for (ulong seed = 0; seed < Histories; seed++)
        {
            var random = new SeededRandom(seed);
            List<RecordedCall> history = Generate(random);
            Search(history, answeredFirst).ShouldBe(OrderVerdict.Ordered, $"seed {seed}: {string.Join('\n', history)}");

            int changed = random.Below(history.Count);
            history[changed] = Mutate(history[changed], random);
            bool isPossible = CanBeOrdered(history, new HashSet<RecordedCall>(), null);
            Search(history, answeredFirst).ShouldBe(
                isPossible ? OrderVerdict.Ordered : OrderVerdict.Impossible,
                $"seed {seed}: {string.Join('\n', history)}");
            (accepted, rejected) = isPossible ? (accepted + 1, rejected) : (accepted, rejected + 1);
        }
        accepted.ShouldBeGreaterThan(Histories / 10);
        rejected.ShouldBeGreaterThan(Histories / 10);
    }

    /// <summary>
    /// Generates a linearizable history, in which each operation takes effect at one instant between its start and its
    /// end.
    /// </summary>
    private static List<RecordedCall> Generate(SeededRandom random)
    {
        OperationKind[] kinds = random.Chance(0.5) ? Counter : Text;
        int maxOffset = random.Below(4) * 10;
        string? value = null;
        var history = new List<RecordedCall>();
        int count = 2 + random.Below(OperationsMax - 1);
        for (int index = 0; index < count; index++)
        {
            int effectTime = index * 10;
            OperationKind kind = kinds[random.Below(kinds.Length)];
            string written = kinds == Counter ? $"{random.Below(3)}" : random.Chance(0.5) ? "a" : "b";
            var call = new RecordedCall(index, index, kind, written, effectTime - random.Below(maxOffset + 1), effectTime + random.Below(maxOffset + 1), OperationOutcome.Done, null);
            double roll = random.NextDouble();
            if (roll < 0.1)
            {
                history.Add(call with { Outcome = OperationOutcome.Refused });
                continue;
            }
            bool isUnknown = roll < 0.3;
            if (!isUnknown || random.Chance(0.5))
                (call, value) = Apply(call, value);
            history.Add(isUnknown ? call with { Outcome = OperationOutcome.Unknown, Answer = null } : call);
        }
        return random.Chance(0.3) ? Pipelined(history) : history;
    }

    /// <summary>
    /// Moves every second operation into one client's pipeline, which spans the whole history. The result is still
    /// linearizable, because those operations took effect in pipeline order.
    /// </summary>
    private static List<RecordedCall> Pipelined(List<RecordedCall> history)
    {
        int from = history.Min(call => call.From), to = history.Max(call => call.To);
        return [.. history.Select((call, index) => index % 2 == 0 ? call with { Client = 100, From = from, To = to } : call)];
    }

    private static (RecordedCall Told, string? Value) Apply(RecordedCall call, string? value)
    {
        RecordedCall notApplied = call with { Outcome = OperationOutcome.NotApplied };
        string? number = value is null ? "1" : int.TryParse(value, out int old) ? (old + 1).ToString(CultureInfo.InvariantCulture) : null;
        return call.Kind switch
        {
            OperationKind.Read => (call with { Answer = value }, value),
            OperationKind.Append => (call with { Answer = $"{(value + call.Written).Length}" }, value + call.Written),
            OperationKind.Increment => number is null ? (notApplied, value) : (call with { Answer = number }, number),
            OperationKind.WriteIfAbsent => value is null ? (call, call.Written) : (notApplied, value),
            OperationKind.ReadAndDelete => (call with { Answer = value }, null),
            OperationKind.Write => (call, call.Written),
            _ => (value is null ? notApplied : call, null),
        };
    }

    private static RecordedCall Mutate(RecordedCall call, SeededRandom random) => call.Kind switch
    {
        OperationKind.WriteIfAbsent or OperationKind.Delete when call.IsAnswered =>
            call with { Outcome = call.Outcome == OperationOutcome.Done ? OperationOutcome.NotApplied : OperationOutcome.Done },
        OperationKind.Increment or OperationKind.Append when call.IsAnswered => call with { Answer = $"{1 + random.Below(4)}" },
        OperationKind.Read or OperationKind.ReadAndDelete when call.IsAnswered =>
            call with { Answer = random.Chance(0.3) ? null : call.Answer is null ? "1" : call.Answer + "a" },
        _ => call with { Outcome = OperationOutcome.Refused },
    };

    private static bool CanBeOrdered(List<RecordedCall> history, HashSet<RecordedCall> done, string? value)
    {
        if (history.All(call => !call.IsAnswered || done.Contains(call)))
            return true;
        foreach (RecordedCall call in history)
        {
            if (call.Outcome == OperationOutcome.Refused || done.Contains(call) || history.Any(other => !done.Contains(other) && other.IsBefore(call)))
                continue;
            (RecordedCall redone, string? next) = Apply(call with { Outcome = OperationOutcome.Done, Answer = null }, value);
            if (call.IsAnswered && redone != call)
                continue;
            done.Add(call);
            bool isPossible = CanBeOrdered(history, done, next);
            done.Remove(call);
            if (isPossible)
                return true;
        }
        return false;
    }

    private static OrderVerdict Search(List<RecordedCall> history, bool answeredFirst) =>
        OrderSearch.Run(history.Select(call => call.ToOperation()), long.MaxValue, 1_000_000, answeredFirst);

    private sealed record RecordedCall(int Id, int Client, OperationKind Kind, string Written, int From, int To, OperationOutcome Outcome, string? Answer)
    {
        public bool IsAnswered => Outcome is OperationOutcome.Done or OperationOutcome.NotApplied;

        public bool IsBefore(RecordedCall other) => IsAnswered && (To < other.From || (Client == other.Client && Id < other.Id));

        public Operation ToOperation()
        {
            bool isRead = Kind == OperationKind.Read;
            bool writes = Kind is OperationKind.Append or OperationKind.WriteIfAbsent or OperationKind.Write;
            var operation = new Operation
            {
                Id = Id,
                Observer = Client,
                Key = "key",
                Kind = Kind,
                InvokedMicros = From,
                Value = isRead ? Answer : writes ? Written : null,
                Answer = isRead ? null : Answer,
            };
            History.Complete(operation, Outcome, To);
            return operation;
        }
    }
}
