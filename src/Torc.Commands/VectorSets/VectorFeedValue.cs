using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;
using Torc.Core.Feeds;

namespace Torc.Commands.VectorSets;

/// <summary>
/// An element of a vector set in a feed entry. Its value has three lines: the arguments of VADD before the element's
/// name, those after it, and the attributes (docs/reference/feed-entries.md).
/// </summary>
internal static class VectorFeedValue
{
    private const int RoundingAttemptsMax = 32;

    /// <summary>Converts the nodes among the changed parts of a set, and drops the other parts.</summary>
    public static List<ChangedElement> Of(List<ChangedElement> parts) =>
    [
        .. parts.Where(static part => part.Name[0] == (byte)PartTag.Node)
            .Select(static part => Of(new NodePart(part.Name))),
    ];

    /// <summary>Each component of the input takes at least a space and a digit.</summary>
    public static long TextBytesMin(List<ChangedElement> parts) => parts
        .Where(static part => part.Name[0] == (byte)PartTag.Node)
        .Select(static part => new NodePart(part.Name).Shape)
        .Sum(static shape => 2L * Math.Max(shape.Dimensions, shape.InputDimensions));

    private static ChangedElement Of(NodePart node)
    {
        VectorShape shape = node.Shape;
        float[] vector = VectorPoint.Decode(shape, node.Point);
        var text = new StringBuilder();
        if (shape.InputDimensions > 0)
        {
            text.Append(CultureInfo.InvariantCulture, $"REDUCE {shape.Dimensions} ");
            vector = Projection.Invert(vector, shape.InputDimensions);
        }
        else if (shape.Quantization == Quantization.None)
        {
            vector = WithStoredNorm(vector, node.Point);
        }
        text.Append(CultureInfo.InvariantCulture, $"VALUES {vector.Length}");
        foreach (float component in vector)
        {
            // VALUES cannot express NaN, but an infinite component is stored as NaN.
            if (float.IsFinite(component))
                text.Append(CultureInfo.InvariantCulture, $" {component}");
            else
                text.Append(" inf");
        }
        string option = shape.Quantization switch
        {
            Quantization.None => "NOQUANT",
            Quantization.Int8 => "Q8",
            _ => "BIN",
        };
        text.Append(CultureInfo.InvariantCulture, $"\n{option} M {shape.M}\n");
        byte[] arguments = Encoding.ASCII.GetBytes(text.ToString());
        return new ChangedElement(node.Name.ToArray(), [.. arguments, .. node.Attributes]);
    }

    /// <summary>
    /// Makes VADD store exactly the same point again, so that a copy can be verified. Two adjacent floats can scale to
    /// the same stored component, and a wrong choice between them can change the vector's length in its last bit.
    /// </summary>
    private static float[] WithStoredNorm(float[] decoded, ReadOnlySpan<byte> point)
    {
        float norm = VectorPoint.NormOf(point);
        ReadOnlySpan<float> unit = MemoryMarshal.Cast<byte, float>(point[VectorPoint.ComponentsAt..]);
        float[] vector = [.. decoded];
        var random = new SeededRandom(1);
        for (int attempt = 0; attempt < RoundingAttemptsMax && VectorPoint.Norm(vector) != norm; attempt++)
        {
            for (int at = 0; at < vector.Length; at++)
            {
                float above = MathF.BitIncrement(decoded[at]);
                float other = above / norm == unit[at] ? above : MathF.BitDecrement(decoded[at]);
                vector[at] = unit[at] != 0 && other / norm == unit[at] && random.Chance(0.5) ? other : decoded[at];
            }
        }
        return vector;
    }
}
