using System.Globalization;
using System.Text;
using Torc.Base;
using Torc.Core.Replication;
using Torc.Simulator.Checkers;

namespace Torc.Simulator.Clients;

/// <summary>
/// The plan for a client's n-th operation. It depends only on the seed, the client and n, so that operations can be
/// dropped independently to shrink a failing run.
/// </summary>
/// <param name="Kind">The type of command.</param>
/// <param name="KeyFamily">
/// The key's first letter: p for plain strings, a for strings that are appended to, and e for strings with TTLs, in
/// uppercase in the database that is flushed. The keys that are checked for linearizability use x for counters, y for
/// appends, v for counters with long TTLs, and s, h, z, l and m for collections.
/// </param>
/// <param name="KeyIndex">The key's number within its family.</param>
/// <param name="PaddingLength">The number of padding bytes that follow the operation ID in the value.</param>
/// <param name="LifetimeMs">The TTL, or 0 for none. An Expire with 0 is sent as PERSIST.</param>
/// <param name="Choice">A random number that selects the command for a collection.</param>
internal readonly record struct OperationPlan(OperationKind Kind, char KeyFamily, int KeyIndex, int PaddingLength, long LifetimeMs, int Choice)
{
    private const long LifetimeMsMax = 8_000;
    private const long CenturyMs = 100 * 365 * 86_400_000L;
    private const int ChoicesMax = 1_000;

    /// <summary>Picks an operation for a client of the database that is flushed. Returns null for a FLUSHDB.</summary>
    public static OperationPlan? DrawInFlushed(SeededRandom random, WorkloadOptions options)
    {
        OperationPlan plan = Draw(random, options);
        return random.Fork("flush").Chance(options.FlushShare) ? null : plan with { KeyFamily = char.ToUpperInvariant(plan.KeyFamily) };
    }

    public static OperationPlan Draw(SeededRandom random, WorkloadOptions options)
    {
        char family = options.Families[random.Below(options.Families.Length)];
        OperationKind kind = DrawKind(random, options, family);
        bool isPersistent = !HasTtls(family) || random.Chance(0.3);
        var plan = new OperationPlan(
            kind,
            family,
            random.Below(options.Keys),
            random.Below(options.ValueBytesMax),
            isPersistent ? 0 : family == KeyModel.WithTtls ? CenturyMs : random.Between(20, LifetimeMsMax),
            CollectionPlan.IsCollection(family) ? random.Below(ChoicesMax) : 0);
        return options.StreamShare > 0 ? plan.MaybeUseStream(random.Fork("stream"), options) : plan;
    }

    private OperationPlan MaybeUseStream(SeededRandom random, WorkloadOptions options) => random.Chance(options.StreamShare)
        ? this with { KeyFamily = StreamPlan.Family, Kind = DrawKind(random, options, StreamPlan.Family), LifetimeMs = 0, Choice = random.Below(ChoicesMax) }
        : this;

    public string Key(long epoch) => string.Create(CultureInfo.InvariantCulture, $"{KeyFamily}{KeyIndex}.{epoch}");

    /// <summary>
    /// Returns the value to write, which identifies the operation, or the command if the key is a collection.
    /// </summary>
    public string Value(long operationId) => KeyFamily == StreamPlan.Family ? StreamPlan.PickWrite(KeyIndex, Choice, operationId)
        : Kind == OperationKind.ChangeElement ? CollectionPlan.PickWrite(KeyFamily, Choice, operationId)
        : IsCounter(KeyFamily) ? Tokens.MakeNumber(operationId) : Tokens.Make(operationId, PaddingLength);

    private static bool IsCounter(char family) => family is 'x' or KeyModel.WithTtls;

    private static bool HasTtls(char family) => family is 'e' or KeyModel.WithTtls;

    private static OperationKind DrawKind(SeededRandom random, WorkloadOptions options, char family)
    {
        if (CollectionPlan.IsCollection(family))
            return random.Below(options.ReadWeight + options.AppendWeight) < options.ReadWeight ? OperationKind.Read : OperationKind.ChangeElement;
        bool appends = family == 'a';
        ReadOnlySpan<(OperationKind Kind, int Weight)> weights =
        [
            (OperationKind.Read, options.ReadWeight),
            (OperationKind.Write, appends ? 1 : options.WriteWeight),
            (OperationKind.Delete, appends ? Math.Min(1, options.DeleteWeight) : options.DeleteWeight),
            (OperationKind.WriteIfAbsent, appends ? 0 : options.WriteIfAbsentWeight),
            (OperationKind.Append, appends ? 3 * options.AppendWeight : family == 'y' ? options.AppendWeight : 0),
            (OperationKind.Expire, HasTtls(family) ? options.ExpireWeight : 0),
            (OperationKind.Increment, IsCounter(family) ? options.AppendWeight : 0),
            (OperationKind.ReadAndDelete, options.ReadAndDeleteWeight),
        ];
        int total = 0;
        foreach ((_, int weight) in weights)
            total += weight;
        int drawn = random.Below(total);
        foreach ((OperationKind kind, int weight) in weights)
        {
            drawn -= weight;
            if (drawn < 0)
                return kind;
        }
        return OperationKind.Read;
    }
}

/// <summary>Encodes operations as RESP commands.</summary>
internal static class RespRequests
{
    public static void Write(ByteWriter to, params ReadOnlySpan<string> arguments)
    {
        Line(to, '*', arguments.Length);
        foreach (string argument in arguments)
        {
            byte[] bytes = Encoding.UTF8.GetBytes(argument);
            Line(to, '$', bytes.Length);
            to.Write(bytes);
            to.Write("\r\n"u8);
        }
    }

    /// <summary>
    /// Writes the commands that set up a new connection, and returns the number of replies to expect.
    /// </summary>
    public static int WriteGreeting(
        ByteWriter to, int keyspace, ConsistencyLevel read, ConsistencyLevel write, string order = "bulk")
    {
        Write(
            to, "TORC.CONSISTENCY", "READ", Levels.NameOf(read), "WRITE", Levels.NameOf(write),
            "PIPELINE-ORDER", order);
        if (keyspace == 0)
            return 1;
        Write(to, "SELECT", keyspace.ToString(CultureInfo.InvariantCulture));
        return 2;
    }

    public static void Write(ByteWriter to, Operation operation)
    {
        string expiry = operation.ExpiryMs.ToString(CultureInfo.InvariantCulture);
        switch (operation.Kind)
        {
            case OperationKind.Read when CollectionPlan.IsCollection(operation.Key[0]):
                Write(to, CollectionPlan.ReadCommand(operation.Key));
                break;
            case OperationKind.ChangeElement:
                Write(to, CollectionPlan.ToCommand(operation.Value!, operation.Key));
                break;
            case OperationKind.Read:
                Write(to, "GET", operation.Key);
                break;
            case OperationKind.Write when operation.ExpiryMs != 0:
                Write(to, "SET", operation.Key, operation.Value!, "PXAT", expiry);
                break;
            case OperationKind.Write:
                Write(to, "SET", operation.Key, operation.Value!);
                break;
            case OperationKind.WriteIfAbsent when operation.ExpiryMs != 0:
                Write(to, "SET", operation.Key, operation.Value!, "NX", "PXAT", expiry);
                break;
            case OperationKind.WriteIfAbsent:
                Write(to, "SET", operation.Key, operation.Value!, "NX");
                break;
            case OperationKind.Append:
                Write(to, "APPEND", operation.Key, operation.Value!);
                break;
            case OperationKind.Increment:
                Write(to, "INCR", operation.Key);
                break;
            case OperationKind.ReadAndDelete:
                Write(to, "GETDEL", operation.Key);
                break;
            case OperationKind.Delete when operation.IsFlush:
                Write(to, "FLUSHDB");
                break;
            case OperationKind.Delete:
                Write(to, "DEL", operation.Key);
                break;
            case OperationKind.Expire when operation.ExpiryMs != 0:
                Write(to, "PEXPIREAT", operation.Key, expiry);
                break;
            default:
                Write(to, "PERSIST", operation.Key);
                break;
        }
    }

    private static void Line(ByteWriter to, char mark, int number) =>
        to.Write(Encoding.ASCII.GetBytes(string.Create(CultureInfo.InvariantCulture, $"{mark}{number}\r\n")));
}
