using Torc.Scripts.Running;
using Torc.Scripts.Values;

namespace Torc.Scripts.Library;

/// <summary>Lua's <c>math</c> library.</summary>
internal static class MathLibrary
{
    public static void Add(LibraryTable table, RedisRandom random)
    {
        table.Add("abs", Of(Math.Abs)).Add("acos", Of(Math.Acos)).Add("asin", Of(Math.Asin)).Add("atan", Of(Math.Atan))
            .Add("ceil", Of(Math.Ceiling)).Add("cos", Of(Math.Cos)).Add("cosh", Of(Math.Cosh)).Add("deg", Of(value => value / (Math.PI / 180)))
            .Add("exp", Of(Math.Exp)).Add("floor", Of(Math.Floor)).Add("log", Of(Math.Log)).Add("log10", Of(Math.Log10))
            .Add("rad", Of(value => value * (Math.PI / 180))).Add("sin", Of(Math.Sin)).Add("sinh", Of(Math.Sinh)).Add("sqrt", Of(Math.Sqrt))
            .Add("tan", Of(Math.Tan)).Add("tanh", Of(Math.Tanh))
            .Add("atan2", OfTwo(Math.Atan2)).Add("fmod", OfTwo(static (left, right) => left % right))
            .Add("mod", OfTwo(static (left, right) => left % right)).Add("pow", OfTwo(Math.Pow))
            .Add("ldexp", call => call.Return(Math.ScaleB(call.Number(1), call.Integer(2))))
            .Add("frexp", Split)
            .Add("modf", call => call.Return(
                Math.Truncate(call.Number(1)),
                double.IsInfinity(call.Number(1)) ? 0 : call.Number(1) - Math.Truncate(call.Number(1))))
            .Add("max", call => Choose(call, static (best, next) => next > best))
            .Add("min", call => Choose(call, static (best, next) => next < best))
            .Add("random", call => Draw(call, random))
            .Add("randomseed", call =>
            {
                random.Seed(call.Integer(1));
                return 0;
            })
            .Add("huge", double.PositiveInfinity)
            .Add("pi", Math.PI);
    }

    private static NativeBody Of(Func<double, double> function) => call => call.Return(function(call.Number(1)));

    private static NativeBody OfTwo(Func<double, double, double> function) => call => call.Return(function(call.Number(1), call.Number(2)));

    private static int Choose(NativeCall call, Func<double, double, bool> isBetter)
    {
        double best = call.Number(1);
        for (int at = 2; at <= call.Count; at++)
        {
            double next = call.Number(at);
            if (isBetter(best, next))
                best = next;
        }
        return call.Return(best);
    }

    /// <summary>
    /// Implements <c>math.frexp</c>: returns m and e such that the value is m * 2^e, with |m| in [0.5, 1).
    /// </summary>
    private static int Split(NativeCall call)
    {
        double value = call.Number(1);
        if (value == 0 || !double.IsFinite(value))
            return call.Return(value, 0);
        int exponent = Math.ILogB(value) + 1;
        return call.Return(Math.ScaleB(value, -exponent), exponent);
    }

    private static int Draw(NativeCall call, RedisRandom random)
    {
        double unit = random.Next();
        switch (call.Count)
        {
            case 0:
                return call.Return(unit);
            case 1:
                int only = call.Integer(1);
                return call.Return(only >= 1 ? Math.Floor(unit * only) + 1 : throw call.ArgumentError(1, "interval is empty"));
            case 2:
                int low = call.Integer(1), high = call.Integer(2);
                return call.Return(low <= high ? Math.Floor(unit * ((double)high - low + 1)) + low : throw call.ArgumentError(2, "interval is empty"));
            default:
                throw new LuaError("wrong number of arguments");
        }
    }
}
