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

    [Fact]
    public void What_came_of_an_order_is_accepted_and_a_changed_answer_as_far_as_another_order_explains_it()
    {
        int accepted = 0, rejected = 0;
        for (ulong seed = 0; seed < Histories; seed++)
        {
            var random = new SeededRandom(seed);
            List<Told> history = Play(random);
            Search(history).ShouldBe(OrderVerdict.Ordered, $"seed {seed}: {string.Join('\n', history)}");

            int changed = random.Below(history.Count);
            history[changed] = Change(history[changed], random);
            bool isPossible = CanBeOrdered(history, new HashSet<Told>(), null);
            Search(history).ShouldBe(isPossible ? OrderVerdict.Ordered : OrderVerdict.Impossible, $"seed {seed}: {string.Join('\n', history)}");
            (accepted, rejected) = isPossible ? (accepted + 1, rejected) : (accepted, rejected + 1);
        }
        accepted.ShouldBeGreaterThan(Histories / 10);
        rejected.ShouldBeGreaterThan(Histories / 10);
    }

    /// <summary>
    /// Generates a linearizable history, in which each operation takes effect at one instant between its start and its
    /// end.
    /// </summary>
    private static List<Told> Play(SeededRandom random)
    {
        OperationKind[] kinds = random.Chance(0.5) ? Counter : Text;
        int reach = random.Below(4) * 10;
        string? value = null;
        var history = new List<Told>();
        int count = 2 + random.Below(OperationsMax - 1);
        for (int index = 0; index < count; index++)
        {
            int moment = index * 10;
            OperationKind kind = kinds[random.Below(kinds.Length)];
            string written = kinds == Counter ? $"{random.Below(3)}" : random.Chance(0.5) ? "a" : "b";
            var told = new Told(index, index, kind, written, moment - random.Below(reach + 1), moment + random.Below(reach + 1), OperationOutcome.Done, null);
            double fate = random.Unit();
            if (fate < 0.1)
            {
                history.Add(told with { Outcome = OperationOutcome.Refused });
                continue;
            }
            bool isUnknown = fate < 0.3;
            if (!isUnknown || random.Chance(0.5))
                (told, value) = Do(told, value);
            history.Add(isUnknown ? told with { Outcome = OperationOutcome.Unknown, Answer = null } : told);
        }
        return random.Chance(0.3) ? Pipelined(history) : history;
    }

    /// <summary>
    /// Moves every second operation into one client's pipeline, which spans the whole history. The result is still
    /// linearizable, because those operations took effect in pipeline order.
    /// </summary>
    private static List<Told> Pipelined(List<Told> history)
    {
        int from = history.Min(told => told.From), to = history.Max(told => told.To);
        return [.. history.Select((told, index) => index % 2 == 0 ? told with { Client = 100, From = from, To = to } : told)];
    }

    private static (Told Told, string? Value) Do(Told told, string? value)
    {
        Told not = told with { Outcome = OperationOutcome.NotApplied };
        string? number = value is null ? "1" : int.TryParse(value, out int old) ? (old + 1).ToString(CultureInfo.InvariantCulture) : null;
        return told.Kind switch
        {
            OperationKind.Read => (told with { Answer = value }, value),
            OperationKind.Append => (told with { Answer = $"{(value + told.Written).Length}" }, value + told.Written),
            OperationKind.Increment => number is null ? (not, value) : (told with { Answer = number }, number),
            OperationKind.WriteIfAbsent => value is null ? (told, told.Written) : (not, value),
            OperationKind.ReadAndDelete => (told with { Answer = value }, null),
            OperationKind.Write => (told, told.Written),
            _ => (value is null ? not : told, null),
        };
    }

    private static Told Change(Told told, SeededRandom random) => told.Kind switch
    {
        OperationKind.WriteIfAbsent or OperationKind.Delete when told.IsAnswered =>
            told with { Outcome = told.Outcome == OperationOutcome.Done ? OperationOutcome.NotApplied : OperationOutcome.Done },
        OperationKind.Increment or OperationKind.Append when told.IsAnswered => told with { Answer = $"{1 + random.Below(4)}" },
        OperationKind.Read or OperationKind.ReadAndDelete when told.IsAnswered =>
            told with { Answer = random.Chance(0.3) ? null : told.Answer is null ? "1" : told.Answer + "a" },
        _ => told with { Outcome = OperationOutcome.Refused },
    };

    private static bool CanBeOrdered(List<Told> history, HashSet<Told> done, string? value)
    {
        if (history.All(told => !told.IsAnswered || done.Contains(told)))
            return true;
        foreach (Told told in history)
        {
            if (told.Outcome == OperationOutcome.Refused || done.Contains(told) || history.Any(other => !done.Contains(other) && other.IsBefore(told)))
                continue;
            (Told redone, string? next) = Do(told with { Outcome = OperationOutcome.Done, Answer = null }, value);
            if (told.IsAnswered && redone != told)
                continue;
            done.Add(told);
            bool isPossible = CanBeOrdered(history, done, next);
            done.Remove(told);
            if (isPossible)
                return true;
        }
        return false;
    }

    private static OrderVerdict Search(List<Told> history) => OrderSearch.Run(history.Select(told => told.ToOperation()), long.MaxValue, 1_000_000);

    private sealed record Told(int Id, int Client, OperationKind Kind, string Written, int From, int To, OperationOutcome Outcome, string? Answer)
    {
        public bool IsAnswered => Outcome is OperationOutcome.Done or OperationOutcome.NotApplied;

        public bool IsBefore(Told other) => IsAnswered && (To < other.From || (Client == other.Client && Id < other.Id));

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
