using Torc.Commands.Dumps;
using Torc.Search.Json;

namespace Torc.Commands.Json;

/// <summary>
/// Converts the dump of RedisJSON 1.0 to JSON text. That dump lists the nodes of the document depth first, each as its
/// <see cref="NodeType"/> followed by its value or by the number of its children.
/// </summary>
internal static class JsonTreeDump
{
    private enum NodeType : ulong
    {
        Null = 1,
        String = 2,
        Real = 4,
        Integer = 8,
        Boolean = 16,
        Object = 32,
        Array = 64,
        Member = 128,
    }

    public static bool TryRead(ref DumpReader dump, ByteWriter text, long bytesMax, int depth = 0)
    {
        var type = (NodeType)dump.ReadNumberItem();
        switch (type)
        {
            case NodeType.Null:
                text.Write("null"u8);
                break;
            case NodeType.String:
                JsonText.Quote(dump.ReadTextItem(), text);
                break;
            case NodeType.Real:
                double real = dump.ReadDoubleItem();
                if (!double.IsFinite(real))
                    return false;
                new JsonNumber(null, real).Write(text);
                break;
            case NodeType.Integer:
                text.Write(DumpReader.ToDecimalBytes((long)dump.ReadNumberItem()));
                break;
            case NodeType.Boolean:
                text.Write(dump.ReadTextItem() is [(byte)'1', ..] ? "true"u8 : "false"u8);
                break;
            case NodeType.Object or NodeType.Array when depth < JsonLimits.DepthMax:
                return TryReadChildren(ref dump, text, bytesMax, type == NodeType.Object, depth + 1);
            default:
                return false;
        }
        return !dump.Failed && text.Length <= bytesMax;
    }

    private static bool TryReadChildren(ref DumpReader dump, ByteWriter text, long bytesMax, bool isObject, int depth)
    {
        text.Write(isObject ? "{"u8 : "["u8);
        for (int left = dump.ReadCountItem(); left > 0; left--)
        {
            JsonText.WriteCommaIfNeeded(text);
            if (isObject)
            {
                if ((NodeType)dump.ReadNumberItem() != NodeType.Member)
                    return false;
                JsonText.Quote(dump.ReadTextItem(), text);
                text.Write(":"u8);
            }
            if (!TryRead(ref dump, text, bytesMax, depth))
                return false;
        }
        text.Write(isObject ? "}"u8 : "]"u8);
        return !dump.Failed;
    }
}
