using Torc.Core.Rows;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Collections;

/// <summary>HDEL, SREM and ZREM.</summary>
internal static class ElementRemoval
{
    /// <summary>Removes the elements named in the arguments, and replies with the number removed.</summary>
    public static void Answer(ref WriteContext context, RowKind kind)
    {
        if (!context.TryOpenElements(kind, out ElementTable elements))
            return;
        int before = elements.Count;
        for (int i = 2; i < context.Arguments.Count && elements.Count > 0; i++)
        {
            int index = elements.Find(context.Arguments[i]);
            if (index >= 0)
                elements.Remove(index);
        }
        int removed = before - elements.Count;
        context.StoreIf(removed > 0, kind, ref elements);
        context.Reply.Integer(removed);
    }
}
