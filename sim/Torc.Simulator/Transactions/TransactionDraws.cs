using Torc.Base;
using static System.FormattableString;

namespace Torc.Simulator.Transactions;

/// <summary>
/// Chooses what a client sends next. Transactions and commands on single keys share the same keys, because they take
/// different paths through a node and must still exclude each other.
/// </summary>
internal static class TransactionDraws
{
    private const int AmountMax = 9, Members = 3, PipelineMax = 4;
    private const double PipelineShare = 0.15;

    /// <summary>Returns one plan, or a pipeline of scripts or of commands on one key.</summary>
    public static TransactionPlan[] Next(SeededRandom random, TransactionWorkload workload, long nowMicros, long id)
    {
        int number = workload.Groups[random.Below(workload.Groups.Count)];
        string group = Invariant($"u{number}.{nowMicros / workload.GroupLifeMicros}");
        (string from, string to) = TwoKeys(random, group);
        if (random.Chance(PipelineShare))
        {
            bool areScripts = random.Chance(0.6) || TransactionPlan.KindOf(group) == GroupKind.Texts;
            return [.. Enumerable.Range(0, 2 + random.Below(PipelineMax - 1)).Select(index => areScripts
                ? new TransactionPlan(group, Transaction(random, group, id + index), TransactionForm.Script)
                : Command(WriteOf(random, group, from, id + index)))];
        }
        TransactionForm form = random.Chance(0.3) ? TransactionForm.Script : TransactionForm.Multi;
        TransactionPlan plan = (random.Below(10), TransactionPlan.KindOf(group)) switch
        {
            (0 or 1, _) => TransactionPlan.Reading(group) with { Form = form },
            (2, _) => Command(TransactionPlan.ReadOf(group, from)),
            (3 or 4, GroupKind.Texts) when !workload.HasBlindWrites || random.Chance(0.5) =>
                new(group, Invariant($"MSET {from} v{id} {to} w{id}"), workload.MsetForm),
            (3 or 4, _) => Command(WriteOf(random, group, from, id)),
            (5, GroupKind.Accounts) =>
                new(group, "", TransactionForm.Multi) { Watched = [from, to], Amount = 1 + random.Below(AmountMax) },
            (5 or 6, GroupKind.Texts) => Command($"RENAME {from} {to}"),
            (5 or 6, not GroupKind.Accounts) => Command(MoveOf(random, group, from, to)),
            _ => new(group, Transaction(random, group, id), form),
        };
        return [plan];

        TransactionPlan Command(string command) => new(group, command, TransactionForm.Command);
    }

    private static string Transaction(SeededRandom random, string group, long id)
    {
        (string from, string to) = TwoKeys(random, group);
        return random.Below(6) switch
        {
            0 => WriteOf(random, group, from, id),
            1 or 2 => $"{TransactionPlan.ReadOf(group, from)};{WriteOf(random, group, to, id)}",
            3 => $"{WriteOf(random, group, from, id)};{MoveOf(random, group, from, to)}",
            _ => MoveOf(random, group, from, to),
        };
    }

    /// <summary>List elements are long, so that lists become large rows, which are patched and chunked.</summary>
    private static string WriteOf(SeededRandom random, string group, string key, long id) =>
        TransactionPlan.KindOf(group) switch
        {
            GroupKind.Accounts => Invariant($"INCRBY {key} {1 + random.Below(AmountMax)}"),
            GroupKind.Texts => Invariant($"SET {key} v{id}"),
            GroupKind.Sets => Invariant($"SADD {key} m{random.Below(Members)}"),
            _ => random.Chance(0.2) ? $"RPOP {key}" : Invariant($"LPUSH {key} e{id}________________________"),
        };

    private static string MoveOf(SeededRandom random, string group, string from, string to)
    {
        int amount = 1 + random.Below(AmountMax);
        return TransactionPlan.KindOf(group) switch
        {
            GroupKind.Accounts => Invariant($"INCRBY {from} {-amount};INCRBY {to} {amount}"),
            GroupKind.Texts => $"COPY {from} {to} REPLACE",
            GroupKind.Sets => Invariant($"SMOVE {from} {to} m{random.Below(Members)}"),
            _ => $"RPOPLPUSH {from} {to}",
        };
    }

    private static (string From, string To) TwoKeys(SeededRandom random, string group)
    {
        string[] keys = TransactionPlan.NamesOf(group);
        int first = random.Below(keys.Length);
        return (keys[first], keys[(first + 1 + random.Below(keys.Length - 1)) % keys.Length]);
    }
}
