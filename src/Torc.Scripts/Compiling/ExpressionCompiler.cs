using System.Runtime.CompilerServices;

namespace Torc.Scripts.Compiling;

/// <summary>
/// Compiles Lua expressions to bytecode, which yields a value in a register, an operand, or a conditional jump.
/// Operands a to c of an instruction are registers, constants or counts, and d is a jump target or an index. A cell is
/// the heap box of a local variable that a closure captures.
/// </summary>
internal sealed class ExpressionCompiler(CodeWriter code)
{
    private const int ItemsPerSetList = 50;

    /// <summary>Puts the expression's first value into <paramref name="target"/>.</summary>
    public void ToRegister(Expression expression, int target)
    {
        if (!RuntimeHelpers.TryEnsureSufficientExecutionStack())
            throw new CompileError($"{code.Chunk}:{code.Line}: chunk has too many syntax levels");
        if (expression.Line > 0)
            code.Line = expression.Line;
        int mark = code.FirstFreeRegister;
        switch (expression)
        {
            case ConstantExpression { Value.IsNil: true }:
                code.Emit(Op.LoadNil, target, 1);
                break;
            case ConstantExpression constant:
                code.Emit(Op.LoadConstant, target, d: code.AddConstant(constant.Value));
                break;
            case LocalExpression { Variable.IsCaptured: true } local:
                code.Emit(Op.GetCell, target, local.Variable.Register);
                break;
            case LocalExpression local:
                if (local.Variable.Register != target)
                    code.Emit(Op.Move, target, local.Variable.Register);
                break;
            case UpvalueExpression upvalue:
                code.Emit(Op.GetUpvalue, target, upvalue.Index);
                break;
            case GlobalExpression global:
                code.Emit(Op.GetGlobal, target, d: code.AddConstant(global.Name));
                break;
            case IndexExpression index:
                int indexed = Operand(index.Target), key = Operand(index.Key);
                code.Line = expression.Line;
                code.Emit(Op.Index, target, indexed, key);
                code.NameOperand(0, index.Target);
                break;
            case FunctionExpression function:
                code.Emit(Op.Closure, target, d: code.AddFunction(StatementCompiler.Compile(function, code.Chunk)));
                break;
            case VarargCountExpression:
                code.Emit(Op.VarargCount, target);
                break;
            case CallExpression or VarargExpression:
                bool isLast = IsTopTemporary(target);
                if (isLast)
                    code.Release(target);
                CompileMultiValue(expression, 1);
                if (!isLast)
                    code.Emit(Op.Move, target, mark);
                break;
            case UnaryExpression { Operation: TokenKind.OpenParen } parentheses:
                ToRegister(parentheses.Operand, target);
                break;
            case UnaryExpression unary:
                int operand = Operand(unary.Operand);
                code.Line = expression.Line;
                code.Emit(unary.Operation switch { TokenKind.Not => Op.Not, TokenKind.Minus => Op.Negate, _ => Op.Length }, target, operand);
                code.NameOperand(0, unary.Operand);
                break;
            case BinaryExpression binary:
                Binary(binary, target);
                break;
            case TableExpression table:
                Table(table, target);
                break;
        }
        code.Release(mark);
    }

    /// <summary>
    /// Compiles an expression to an operand: a constant, a local variable's register, or a new register with the value.
    /// </summary>
    public int Operand(Expression expression)
    {
        if (expression is ConstantExpression constant && code.AddConstant(constant.Value) is < Instruction.ConstantBit and int index)
            return index | Instruction.ConstantBit;
        if (expression is LocalExpression { Variable.IsCaptured: false } local)
            return local.Variable.Register;
        int register = code.Reserve();
        ToRegister(expression, register);
        return register;
    }

    /// <summary>
    /// Puts exactly <paramref name="count"/> values into new registers. Extra values are evaluated and discarded, and
    /// missing values are nil.
    /// </summary>
    public void CompileExactly(List<Expression> values, int count)
    {
        int first = code.FirstFreeRegister;
        for (int at = 0; at < values.Count; at++)
        {
            if (at == values.Count - 1 && IsMultiValue(values[at]) && at < count)
            {
                CompileMultiValue(values[at], count - at);
                code.Release(first);
                code.Reserve(count);
                return;
            }
            ToRegister(values[at], code.Reserve());
            code.Release(first + Math.Min(at + 1, count));
        }
        if (values.Count < count)
            code.Emit(Op.LoadNil, code.Reserve(count - values.Count), count - values.Count);
    }

    /// <summary>
    /// Puts all values into new registers. Returns their number plus one, or 0 if it is known only at run time.
    /// </summary>
    public int CompileAll(List<Expression> values)
    {
        for (int at = 0; at < values.Count; at++)
        {
            if (at == values.Count - 1 && IsMultiValue(values[at]))
            {
                CompileMultiValue(values[at], -1);
                return 0;
            }
            ToRegister(values[at], code.Reserve());
        }
        return values.Count + 1;
    }

    public static bool IsMultiValue(Expression expression) => expression is CallExpression or VarargExpression;

    /// <summary>
    /// Compiles a call or <c>...</c>, with its results starting at the next free register. If <paramref name="wanted"/>
    /// is -1, all results are kept.
    /// </summary>
    public void CompileMultiValue(Expression expression, int wanted)
    {
        if (expression is CallExpression call)
            Call(call, wanted, Op.Call);
        else
            code.Emit(Op.Vararg, code.Reserve(Math.Max(wanted, 1)), wanted + 1);
    }

    public void Call(CallExpression call, int wanted, Op op)
    {
        int callee = code.Reserve(call.Method is null ? 1 : 2), mark = callee + 1;
        if (call.Method is null)
        {
            ToRegister(call.Target, callee);
        }
        else
        {
            int self = Operand(call.Target), method = Operand(new ConstantExpression(call.Method));
            code.Line = call.Line;
            code.Emit(Op.Self, callee, self, method);
            code.NameOperand(0, call.Target);
            code.Release(++mark);
        }
        int arguments = CompileAll(call.Arguments);
        if (call.Method is not null && arguments > 0)
            arguments++;
        code.Line = call.Line;
        code.Emit(op, callee, arguments, wanted + 1);
        if (call.Method is null)
            code.NameOperand(0, call.Target);
        else
            code.NameOperand(0, "method", call.Method);
        code.Release(callee);
        if (wanted > 0)
            code.Reserve(wanted);
    }

    /// <summary>
    /// Emits code that jumps if the expression's truth value equals <paramref name="when"/>, and falls through
    /// otherwise. The caller must patch the targets of the jumps.
    /// </summary>
    public void JumpIf(Expression expression, bool when, List<int> jumps)
    {
        int mark = code.FirstFreeRegister;
        switch (expression)
        {
            case UnaryExpression { Operation: TokenKind.Not } not:
                JumpIf(not.Operand, !when, jumps);
                break;
            case BinaryExpression { Operation: TokenKind.And or TokenKind.Or } logical:
                bool shortCircuitsOn = logical.Operation == TokenKind.Or; // the left value that short-circuits
                List<int> decided = shortCircuitsOn == when ? jumps : [];
                JumpIf(logical.Left, shortCircuitsOn, decided);
                JumpIf(logical.Right, when, jumps);
                if (shortCircuitsOn != when)
                    code.PatchJump(decided);
                break;
            case BinaryExpression { Operation: >= TokenKind.Equal and <= TokenKind.Greater } comparison:
                Compare(comparison, when, jumps);
                break;
            default:
                int operand = Operand(expression);
                jumps.Add(code.Emit(Op.Test, b: operand, flag: when));
                break;
        }
        code.Release(mark);
    }

    private void Compare(BinaryExpression comparison, bool when, List<int> jumps)
    {
        int left = Operand(comparison.Left), right = Operand(comparison.Right);
        code.Line = comparison.Line;
        if (comparison.Operation is TokenKind.Greater or TokenKind.GreaterEqual)
            (left, right) = (right, left);
        Op op = comparison.Operation switch
        {
            TokenKind.Equal or TokenKind.NotEqual => Op.Equal,
            TokenKind.Less or TokenKind.Greater => Op.Less,
            _ => Op.LessEqual,
        };
        jumps.Add(code.Emit(op, 0, left, right, flag: when != (comparison.Operation == TokenKind.NotEqual)));
    }

    private void Binary(BinaryExpression binary, int target)
    {
        switch (binary.Operation)
        {
            case TokenKind.And or TokenKind.Or:
                // Use a temporary if the target is a variable, because the right side may still read it.
                int result = target < code.LocalCount ? code.Reserve() : target;
                ToRegister(binary.Left, result);
                int decided = code.Emit(Op.Test, b: result, flag: binary.Operation == TokenKind.Or);
                ToRegister(binary.Right, result);
                code.PatchJump(decided);
                if (result != target)
                    code.Emit(Op.Move, target, result);
                break;
            case >= TokenKind.Equal and <= TokenKind.Greater:
                var isTrue = new List<int>();
                JumpIf(binary, true, isTrue);
                code.Emit(Op.LoadConstant, target, d: code.AddConstant(false));
                int end = code.Emit(Op.Jump);
                code.PatchJump(isTrue);
                code.Emit(Op.LoadConstant, target, d: code.AddConstant(true));
                code.PatchJump(end);
                break;
            case TokenKind.Concat:
                Concat(binary, target);
                break;
            default:
                int left = Operand(binary.Left), right = Operand(binary.Right);
                code.Line = binary.Line;
                code.Emit(Op.Add + (binary.Operation - TokenKind.Plus), target, left, right);
                code.NameOperand(0, binary.Left);
                code.NameOperand(1, binary.Right);
                break;
        }
    }

    private void Concat(BinaryExpression binary, int target)
    {
        var operands = new List<Expression> { binary.Left };
        Expression rest = binary.Right;
        for (; rest is BinaryExpression { Operation: TokenKind.Concat } more; rest = more.Right)
            operands.Add(more.Left);
        operands.Add(rest);
        int first = code.FirstFreeRegister;
        foreach (Expression operand in operands)
            ToRegister(operand, code.Reserve());
        code.Line = binary.Line;
        code.Emit(Op.Concat, target, first, first + operands.Count - 1);
        for (int at = 0; at < operands.Count; at++)
            code.NameOperand(at, operands[at]);
    }

    private void Table(TableExpression table, int target)
    {
        int result = IsTopTemporary(target) ? target : code.Reserve(), start = 1, pending = 0;
        int pairs = table.Items.Count(item => item.Key is not null), items = table.Items.Count - pairs;
        bool endsInMultiValue = table.Items.Count > 0 && table.Items[^1] is (null, var last) && IsMultiValue(last);
        code.Emit(Op.NewTable, result, RoundedSize(endsInMultiValue ? items - 1 : items), RoundedSize(pairs));
        for (int at = 0; at < table.Items.Count; at++)
        {
            (Expression? key, Expression value) = table.Items[at];
            int mark = code.FirstFreeRegister;
            if (key is not null)
            {
                int keyOperand = Operand(key), valueOperand = Operand(value);
                code.Emit(Op.SetIndex, result, keyOperand, valueOperand);
                code.Release(mark);
                continue;
            }
            bool isMultiValue = endsInMultiValue && at == table.Items.Count - 1;
            if (isMultiValue)
                CompileMultiValue(value, -1);
            else
                ToRegister(value, code.Reserve());
            if (++pending < ItemsPerSetList && !isMultiValue)
                continue;
            code.Emit(Op.SetList, result, isMultiValue ? 0 : pending, d: start);
            start += pending;
            pending = 0;
            code.Release(result + 1);
        }
        if (pending > 0)
            code.Emit(Op.SetList, result, pending, d: start);
        if (result != target)
            code.Emit(Op.Move, target, result);
    }

    /// <summary>
    /// Whether a value can be built in place, because the register is the topmost one and holds no variable.
    /// </summary>
    private bool IsTopTemporary(int register) => register == code.FirstFreeRegister - 1 && register >= code.LocalCount;

    /// <summary>
    /// Rounds a table size up as Lua 5.1's 8-bit floating-point encoding does. The size affects the iteration order of
    /// keys, so it has to match.
    /// </summary>
    private static int RoundedSize(int size)
    {
        int exponent = 0;
        while (size >= 16)
        {
            size = (size + 1) >> 1;
            exponent++;
        }
        return Math.Min(size << exponent, ushort.MaxValue);
    }
}
