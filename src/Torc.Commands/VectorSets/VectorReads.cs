using System.Buffers;
using Torc.Commands.Collections;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.VectorSets;

/// <summary>The commands that describe a vector set or one of its elements. A missing key has no row.</summary>
internal static class VectorReads
{
    public static void OnCount(in ReadContext context, VectorRow? row) => context.Reply.Integer(row?.Count ?? 0);

    public static void OnDimensions(in ReadContext context, VectorRow? row)
    {
        if (row is null)
            context.Reply.Error("ERR key does not exist"u8);
        else
            context.Reply.Integer(row.Shape.Dimensions);
    }

    public static void OnIsMember(in ReadContext context, VectorRow? row) =>
        context.Reply.Boolean(row?.Search(context.Arguments[2]) >= 0, context.Request.Protocol);

    public static void OnGetAttributes(in ReadContext context, VectorRow? row)
    {
        if (row is not null && row.TryFind(context.Arguments[2], out int slot))
            WriteAttributes(context, row.Node(slot).Attributes);
        else
            context.Reply.Null(context.Request.Protocol);
    }

    public static void WriteAttributes(in ReadContext context, ReadOnlySpan<byte> attributes)
    {
        if (attributes.IsEmpty)
            context.Reply.Null(context.Request.Protocol);
        else
            context.Reply.Bulk(attributes);
    }

    public static bool CheckEmbedding(Request request, ByteWriter reply)
    {
        for (int at = 3; at < request.Arguments.Count; at++)
        {
            if (request.Arguments[at].Is("RAW"u8))
                continue;
            reply.Error("ERR invalid option"u8);
            return false;
        }
        return true;
    }

    public static void OnEmbedding(in ReadContext context, VectorRow? row)
    {
        (ByteWriter reply, RespProtocol protocol) = (context.Reply, context.Request.Protocol);
        if (row is null || !row.TryFind(context.Arguments[2], out int slot))
        {
            reply.Null(protocol);
            return;
        }
        ReadOnlySpan<byte> point = row.Node(slot).Point;
        if (context.Arguments.Count == 3)
        {
            reply.ArrayHeader(row.Shape.Dimensions);
            foreach (float component in VectorPoint.Decode(row.Shape, point))
                reply.Double(component, protocol);
            return;
        }
        bool hasRange = row.Shape.Quantization == Quantization.Int8;
        reply.ArrayHeader(hasRange ? 4 : 3);
        reply.SimpleString(row.Shape.QuantizationName);
        reply.Bulk(point[VectorPoint.ComponentsAt..]);
        reply.Double(VectorPoint.NormOf(point), protocol);
        if (hasRange)
            reply.Double(VectorPoint.RangeOf(point), protocol);
    }

    public static bool CheckLinks(Request request, ByteWriter reply)
    {
        CommandBuffer arguments = request.Arguments;
        bool isValid = arguments.Count == 3 || (arguments.Count == 4 && arguments[3].Is("WITHSCORES"u8));
        if (!isValid)
            reply.Error(ArityError("VLINKS"));
        return isValid;
    }

    public static void OnLinks(in ReadContext context, VectorRow? row)
    {
        (ByteWriter reply, RespProtocol protocol) = (context.Reply, context.Request.Protocol);
        if (row is null || !row.TryFind(context.Arguments[2], out int slot))
        {
            reply.Null(protocol);
            return;
        }
        bool hasScores = context.Arguments.Count == 4;
        byte[] point = row.Node(slot).Point.ToArray();
        List<int>[] levels = row.Links(slot).ToLists();
        reply.ArrayHeader(levels.Length);
        for (int level = levels.Length - 1; level >= 0; level--)
        {
            if (hasScores)
                reply.MapHeader(levels[level].Count, protocol);
            else
                reply.ArrayHeader(levels[level].Count);
            foreach (int neighbor in levels[level])
            {
                NodePart node = row.Node(neighbor);
                reply.Bulk(node.Name);
                if (!hasScores)
                    continue;
                float distance = CosineDistance.Between(row.Shape, point, node.Point);
                reply.Double((float)CosineDistance.ToScore(distance), protocol);
            }
        }
    }

    public static void OnInfo(in ReadContext context, VectorRow? row)
    {
        if (row is null)
        {
            context.Reply.NullArray(context.Request.Protocol);
            return;
        }
        ReadOnlySpan<(string, long)> numbers =
        [
            ("hnsw-m", row.Shape.M), ("vector-dim", row.Shape.Dimensions),
            ("projection-input-dim", row.Shape.InputDimensions), ("size", row.Count), ("max-level", row.TopLevel),
            ("attributes-count", row.Header.WithAttributes),
            ("vset-uid", (long)(StableHash.Hash64(context.Request.Key) & int.MaxValue)),
            ("hnsw-max-node-uid", row.Header.Insertions),
        ];
        context.Reply.MapHeader(1 + numbers.Length, context.Request.Protocol);
        context.Reply.SimpleString("quant-type"u8);
        context.Reply.SimpleString(row.Shape.QuantizationName);
        foreach ((string name, long number) in numbers)
        {
            context.Reply.SimpleString(name);
            context.Reply.Integer(number);
        }
    }

    public static bool CheckRandom(Request request, ByteWriter reply)
    {
        if (request.Arguments.Count > 3)
            reply.Error(ArityError("VRANDMEMBER"));
        else if (request.Arguments.Count == 3 && !ArgumentText.TryInteger(request.Arguments[2], out _))
            reply.Error("ERR COUNT value is not an integer"u8);
        else
            return RandomElements.CheckCount(request, reply);
        return false;
    }

    public static void OnRandom(in ReadContext context, VectorRow? row)
    {
        ByteWriter reply = context.Reply;
        SeededRandom random = RandomElements.CreateRandom(context.Request, context.Now, row?.IsPaged == true);
        if (context.Arguments.Count == 2)
        {
            if (row is null)
                reply.Null(context.Request.Protocol);
            else
                reply.Bulk(row.NameAt(random.Below(row.Count)).Name);
            return;
        }
        long asked = ArgumentText.Integer(context.Arguments[2]);
        if (row is null || asked >= row.Count)
        {
            NameRange.Answer(context, row, first: 0, row?.Count ?? 0);
            return;
        }
        int count = (int)Math.Abs(asked), start = reply.Length;
        int[]? chosen = asked < 0 ? null : RandomElements.Choose(random, row.Count, count);
        reply.ArrayHeader(count);
        for (int at = 0; at < count && !ReplyLimit.FailIfExceeded(reply, start); at++)
            reply.Bulk(row.NameAt(chosen?[at] ?? random.Below(row.Count)).Name);
        if (chosen is not null)
            ArrayPool<int>.Shared.Return(chosen);
    }

    public static string ArityError(string command) => $"ERR wrong number of arguments for '{command}' command";
}
